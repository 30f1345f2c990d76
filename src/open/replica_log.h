// Joins the lines of a replica's member and client into one log.
#ifndef TENURE_OPEN_REPLICA_LOG_H_
#define TENURE_OPEN_REPLICA_LOG_H_

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include "base/log/standard_error_log.h"
#include "tenure/replica.h"

namespace tenure {

// The lines go to the user's sinks, one at a time, or else to standard error. Thread-safe.
class ReplicaLog {
 public:
  // Takes the sinks out of `options`, and puts this log in their place.
  static std::shared_ptr<ReplicaLog> Attach(ReplicaOptions& options);

  void Write(LogRecord record);
  // Drops all later lines, because the coordinator can outlive what the user's sinks refer to.
  // With `flush`, waits briefly for standard error.
  void Close(bool flush);
  // Call it before waiting for a thread that logs, because that thread may wait for this one's
  // sink.
  void CloseIfInSink();
  bool IsInSink();  // whether this thread is

 private:
  bool AnotherThreadIsInSink() const {
    return in_sink_ != std::thread::id() && in_sink_ != std::this_thread::get_id();
  }

  MemberOptions sinks_;  // and the name
  std::optional<StandardErrorLog> standard_error_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::thread::id in_sink_;  // a sink's own calls can log
  bool closed_ = false;
};

}  // namespace tenure

#endif  // TENURE_OPEN_REPLICA_LOG_H_
