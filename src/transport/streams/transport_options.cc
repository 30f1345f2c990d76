#include "transport/streams/transport_options.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/loopback.h"
#include "transport/net/resolver.h"

namespace tenure::net {
namespace {

// The minimum for timeouts and retry delays. Shorter ones would keep the loop busy with its timers.
constexpr absl::Duration kShortestTime = absl::Milliseconds(1);
// A message to a peer stays this far below the limit of a frame.
constexpr std::size_t kFrameMarginBytes = 64 << 10;

std::string HostName() {
  char name[256] = {};
  return gethostname(name, sizeof(name) - 1) == 0 ? name : "";
}

absl::Status NeedsSecret(const TlsFiles& files, absl::string_view member) {
  if (files.UsesTls() || files.required.is_set()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      member,
      ", beyond loopback, needs a secret or certificates. Make a secret with `(umask 077; openssl "
      "rand -hex 32 >tenure.secret)`, and give that file to all members and clients as secret_file "
      "(--secret-file, TENURE_SECRET_FILE). If a service mesh protects the port, set require_tls "
      "to false (docs/operate/security.md)"));
}

}  // namespace

absl::Status CheckTimeouts(const TransportOptions& options) {
  for (const auto& [name, timeout] : {std::pair("hello_timeout", options.hello_timeout),
                                      std::pair("silence_timeout", options.silence_timeout),
                                      std::pair("stall_timeout", options.stall_timeout),
                                      std::pair("connect_timeout", options.connect_timeout)}) {
    if (timeout >= kShortestTime) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("TransportOptions::", name, " is ", absl::FormatDuration(timeout),
                     ": give it 1ms or more, or an infinite time for no limit"));
  }
  return absl::OkStatus();
}

std::string AddressToBind(const std::string& address, const std::string& listen) {
  return listen.empty() ? ListenAddress(address, HostName(), LookUp) : listen;
}

absl::Status CheckBeyondLoopback(const TlsFiles& files, const std::string& bound) {
  return NeedsSecret(files, absl::StrCat("a member that listens on ", bound));
}

absl::Status CheckListed(const TlsFiles& files, const std::vector<std::string>& listed) {
  const auto outer = std::ranges::find_if_not(listed, IsLoopback);
  if (outer == listed.end()) return absl::OkStatus();
  return NeedsSecret(files, absl::StrCat("a member whose list has the address ", *outer));
}

PeerLink::Options PeerLinkOptionsOf(const TransportOptions& options, std::shared_ptr<Tls> tls) {
  return {.stream = {.connect_timeout = options.connect_timeout,
                     .dead_after = options.stall_timeout,
                     .max_frame_bytes = options.max_frame_bytes,
                     .tls = std::move(tls)},
          .first_retry = std::max<absl::Duration>(options.first_retry, kShortestTime),
          .last_retry = std::max<absl::Duration>(options.last_retry, kShortestTime),
          .queue_bytes = options.peer_queue_bytes,
          .queue_messages = options.peer_queue_messages,
          .max_message_bytes =
              options.max_frame_bytes - std::min(kFrameMarginBytes, options.max_frame_bytes / 2),
          .require_tls = TlsFilesOf(options).RejectsPlainText()};
}

}  // namespace tenure::net
