// Reads a member's TLS files twice a second, and reports changes and faults to operators.
//
// The watch has its own thread, because a read may hang and a long revocation list takes time.
#ifndef TENURE_TRANSPORT_TLS_TLS_WATCH_H_
#define TENURE_TRANSPORT_TLS_TLS_WATCH_H_

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "tenure/log_record.h"
#include "transport/tls/tls.h"

namespace tenure::net {

class TlsWatch {
 public:
  // Call after Tls::BeginAs. kResourceExhausted: the process may start no more threads.
  static absl::StatusOr<std::unique_ptr<TlsWatch>> Start(std::shared_ptr<Tls> tls);
  // Stops the thread. If that hangs in a file read for more than a second, detaches it instead.
  ~TlsWatch();

  // DrainNotices and Warning are thread-safe, and never block on a file.
  //
  // Removes and returns the new lines for the member's log. Call regularly, because only the newest
  // 64 lines are kept.
  std::vector<LogRecord> DrainNotices();
  // The warning for the member's status. Empty if all is well.
  std::string Warning() const;

 private:
  class State;

  explicit TlsWatch(std::shared_ptr<Tls> tls);

  const std::shared_ptr<State> state_;  // shared with the thread
  std::thread thread_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_TLS_TLS_WATCH_H_
