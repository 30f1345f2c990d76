// A coordinator's tracer, and its log of slow calls (src/client/README.md, Slow calls).
#ifndef TENURE_CLIENT_TRACING_CALL_WATCH_H_
#define TENURE_CLIENT_TRACING_CALL_WATCH_H_

#include <cstdint>
#include <memory>

#include "absl/time/time.h"
#include "base/threads/scoped_lock.h"
#include "client/session/session_group.h"
#include "client/tracing/call_record.h"
#include "tenure/backend.h"
#include "tenure/log_record.h"
#include "tenure/tracer.h"

namespace tenure::client_internal {

// Thread-safe. Do not call its methods in a forked child.
class CallWatch : public std::enable_shared_from_this<CallWatch> {
 public:
  static constexpr int kLinesPerSecond = 10;

  // `tracer` may be null.
  CallWatch(std::shared_ptr<Backend> backend, std::shared_ptr<const SessionGroup> group,
            std::shared_ptr<Tracer> tracer, absl::Duration slow_call);
  ~CallWatch() { Flush(); }

  bool InForkedChild() const { return group_->InForkedChild(); }
  Instant Now() const { return backend_->loop().Now(); }
  bool traces() const { return tracer_ != nullptr; }
  bool logs() const;
  absl::Duration slow_call() const { return slow_call_; }

  // Logs the count of omitted calls now, because the process may end. Call it without a mutex held.
  void Flush();

  // ---- Making records. A call gets none if it is neither traced nor logged.

  // For a call that begins now. Tells the tracer, so call it without a mutex held.
  std::shared_ptr<CallRecord> Begin(const Operation& operation, Place place, bool is_meant_to_last);
  // For a call without a record, which has been at `place` since `began`. Runs no user code.
  std::shared_ptr<CallRecord> Notice(const Operation& operation, Instant began, Place place);

  // ---- For records. Call these without a mutex held.

  bool IsSlow(absl::Duration took) const { return took > slow_call_; }
  // False if this second has had its lines. The call is then counted.
  bool AdmitLine();
  void Log(const LogRecord& line) const { group_->Warn(line, backend_->loop()); }

 private:
  void LogOmitted();

  const std::shared_ptr<Backend> backend_;  // first, because it keeps the timer's Loop alive
  const std::shared_ptr<const SessionGroup> group_;
  const std::shared_ptr<Tracer> tracer_;
  const absl::Duration slow_call_;

  AnnotatedMutex mutex_;
  Instant second_ends_ ABSL_GUARDED_BY(mutex_);
  int lines_ ABSL_GUARDED_BY(mutex_) = 0;
  std::uint64_t omitted_ ABSL_GUARDED_BY(mutex_) = 0;
  TimerHandle timer_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_TRACING_CALL_WATCH_H_
