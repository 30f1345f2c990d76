// An HTTP request, and the parsers of its parts. libevent parses the rest.
#ifndef TENURE_MONITORING_HTTP_HTTP_REQUEST_H_
#define TENURE_MONITORING_HTTP_HTTP_REQUEST_H_

#include <map>
#include <string>

#include "absl/strings/string_view.h"
#include "transport/tls/certificate.h"

namespace tenure::monitoring {

// A GET or HEAD request, or OPTIONS for a probe.
struct HttpRequest {
  bool is_probe() const { return path == "/livez" || path == "/readyz"; }

  // Both are percent-decoded, and may contain any bytes.
  std::string path = {};
  std::map<std::string, std::string> query = {};
  std::string host = {};  // the host that the client named, without its port; may be empty
  bool has_via = false;   // a proxy has added the header Via
  std::string authorization = {};
  std::string remote = {};   // the client's IP address and port
  int socket = -1;           // valid only until the handler returns
  bool to_loopback = false;  // the client has connected to a loopback address
  bool tls = false;
  net::Chain presented = {};  // the client's certificate and its issuers, not verified yet
};

std::string PercentDecoded(absl::string_view text, bool plus_is_space);
// Parses "a=1&b". A key without "=" has the empty value. The first of equal keys counts.
std::map<std::string, std::string> ParseQuery(absl::string_view query);

// The token in the value of an Authorization header: a bearer token (RFC 6750), or the password of
// Basic authentication (RFC 7617). Empty if there is none.
std::string TokenIn(absl::string_view authorization);

// Whether no name server decides where `host` leads: it is empty, an IP address, or `localhost` or
// a name below it (RFC 6761, 6.3).
bool NeedsNoNameServer(absl::string_view host);

}  // namespace tenure::monitoring

#endif  // TENURE_MONITORING_HTTP_HTTP_REQUEST_H_
