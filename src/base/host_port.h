// Splits an address into its host and its port.
#ifndef TENURE_BASE_HOST_PORT_H_
#define TENURE_BASE_HOST_PORT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"

namespace tenure {

// The parts of "host:port" or "[host]:port", as views into the address. Any text can be split, so
// callers check the parts that they need.
struct HostPort {
  // Splits at the last colon. Without a colon, the whole address is the host.
  explicit HostPort(absl::string_view address) {
    const std::size_t colon = address.rfind(':');
    host = host_as_written = address.substr(0, colon);
    if (colon != absl::string_view::npos) port = address.substr(colon + 1);
    bracketed = host.size() >= 2 && host.front() == '[' && host.back() == ']';
    if (bracketed) host = host.substr(1, host.size() - 2);
  }

  // Empty unless the port is a number from 0 to 65535.
  std::optional<std::uint16_t> PortNumber() const {
    int number = 0;
    if (!absl::SimpleAtoi(port, &number) || number < 0 || number > 65535) return std::nullopt;
    return static_cast<std::uint16_t>(number);
  }
  // True for a host name, an IPv4 address, or an IPv6 address in brackets.
  bool HasValidHost() const {
    return !host.empty() && std::ranges::all_of(host, [this](char c) {
      return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_' ||
             c == '.' || (bracketed && (c == ':' || c == '%'));
    });
  }
  // True if one can connect to it.
  bool IsAddress() const { return HasValidHost() && PortNumber().value_or(0) != 0; }
  // True for an IPv6 address without its brackets, such as "::1:7400".
  bool LacksBrackets() const { return !bracketed && host.find(':') != absl::string_view::npos; }

  absl::string_view host;             // without brackets
  absl::string_view host_as_written;  // with its brackets, if it has any
  absl::string_view port;
  bool bracketed = false;
};

// TLS leaves the final dot out of a host's name (RFC 6066, section 3).
inline std::string TlsNameOf(absl::string_view host) {
  return std::string(absl::StripSuffix(host, "."));
}
inline std::string TlsAuthorityOf(absl::string_view address) {
  const HostPort parts(address);
  return absl::StrCat(TlsNameOf(parts.host_as_written), ":", parts.port);
}

}  // namespace tenure

#endif  // TENURE_BASE_HOST_PORT_H_
