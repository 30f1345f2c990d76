// Reads a member's TLS files twice a second, and reports what operators should know of them.
//
// It has a thread of its own, because a read may hang and a long revocation list takes time.
#ifndef TENURE_TRANSPORT_TLS_TLS_WATCH_H_
#define TENURE_TRANSPORT_TLS_TLS_WATCH_H_

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "transport/tls/tls.h"

namespace tenure::grpc_transport {

class TlsWatch {
 public:
  // After Tls::BeginAs. kResourceExhausted: the process may start no more threads.
  static absl::StatusOr<std::unique_ptr<TlsWatch>> Start(std::shared_ptr<Tls> tls);
  // Waits a second at most for a read that hangs, and then leaves the thread to end by itself.
  ~TlsWatch();

  // These two are thread-safe, and wait for no file.
  // New lines for the log. Call it regularly: only the newest 64 are kept.
  std::vector<std::string> TakeNotices();
  // For the status. Empty: all is well.
  std::string Warning() const;

 private:
  class State;

  explicit TlsWatch(std::shared_ptr<Tls> tls);

  const std::shared_ptr<State> state_;  // shared with the thread
  std::thread thread_;
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_TLS_TLS_WATCH_H_
