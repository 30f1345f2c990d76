// The threads, status and error reports of an object that runs users' code in the background, such
// as an Elector or a ScheduledJob.
#ifndef TENURE_CLIENT_WAITING_WORKER_H_
#define TENURE_CLIENT_WAITING_WORKER_H_

#include <atomic>
#include <functional>
#include <list>
#include <optional>
#include <stop_token>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/threads/scoped_lock.h"
#include "base/threads/user_threads.h"
#include "client/waiting/error_reporter.h"
#include "tenure/loop.h"

namespace tenure::client_internal {

// Thread-safe, with one restriction: a single thread must make all calls of StartThread(), before
// any thread other than the worker's own calls Stop(). Do not use a Worker in a forked child.
class Worker {
 public:
  // `on_error` may be null.
  explicit Worker(std::function<void(const absl::Status&)> on_error)
      : reporter_(std::move(on_error)) {}

  // Runs `main` on a new thread. `main` must keep this object alive, and return after ending() has
  // fired. kResourceExhausted if the system refuses the thread.
  absl::Status StartThread(Loop& loop, absl::AnyInvocable<void() &&> main);

  // Fires ending(), and makes the error `why` the status. False if the worker has ended before.
  bool End(const absl::Status& why);
  // Ends the worker, and passes `why` to `on_error` unless the worker had already ended.
  void Fail(const absl::Status& why);
  // Ends the worker, joins its threads, and drops all later reports. The first caller that joins
  // the threads runs `after_join`, before any other waiting caller returns. Stop() does not wait
  // where waiting could deadlock: on the worker's own threads, in its `on_error`, in a callback of
  // FireStop(), and on the Loop.
  void Stop(const absl::Status& why, absl::FunctionRef<void()> after_join);

  // Passes `error` to `on_error`. Ignores OK.
  void Report(const absl::Status& error);
  bool has_recipient() const { return reporter_.has_recipient(); }
  absl::Status status() const;  // OK until the worker ends
  std::stop_token ending() const { return ending_.get_token(); }
  bool is_ending() const { return ending_.stop_requested(); }

  // Fires a stop token that user code holds, such as Leadership::stop(). The user code may wait for
  // the token's callbacks to return. So a Stop() inside those callbacks does not wait for any
  // worker's threads.
  static void FireStop(std::stop_source stop);

 private:
  ErrorReporter reporter_;
  std::stop_source ending_;
  Loop* loop_ = nullptr;           // null until a thread is started
  std::list<UserThread> threads_;  // the newest first
  std::atomic<bool> is_joining_ = false;
  std::optional<Monitor> joined_;  // guards has_joined_
  bool has_joined_ = false;

  mutable AnnotatedMutex mutex_;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_WAITING_WORKER_H_
