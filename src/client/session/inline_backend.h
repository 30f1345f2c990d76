// A Backend whose state machine is in this process, and runs a command on its caller's thread.
#ifndef TENURE_CLIENT_SESSION_INLINE_BACKEND_H_
#define TENURE_CLIENT_SESSION_INLINE_BACKEND_H_

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "tenure/backend.h"
#include "tenure/command.h"

namespace tenure::client_internal {

// Offers Backend::Call in two halves: the first runs the command, and the second runs the
// callbacks. So a session can number a command, run it and acknowledge its reply under one hold of
// its mutex. With Call, a thread that the scheduler pauses in between would leave its command
// unacknowledged. The session's window would fill, and all other threads would queue their calls.
//
// Thread-safe.
class InlineBackend : public Backend {
 public:
  InlineBackend* inline_backend() final { return this; }

  // Whether a session may run its next command and that command's callback on this thread, with
  // Execute() and AnswerInline(). False if too many callbacks are nested or have run in a row on
  // this thread. The session must then use Backend::Call, which posts the command's answer to the
  // Loop.
  virtual bool MayAnswerInline() = 0;
  // Runs `command`, and returns what Call would pass to `done`. Runs no callback, so the caller may
  // hold a mutex. Sets `*has_events` to whether events wait for delivery.
  virtual absl::StatusOr<Reply> Execute(const Command& command, bool* has_events) = 0;
  // Delivers the events if `has_events`, and then runs `answer`. Call it after each Execute, on the
  // same thread and without a mutex. The caller must keep the backend alive meanwhile.
  virtual void AnswerInline(bool has_events, absl::FunctionRef<void()> answer) noexcept = 0;

  // Whether this thread is inside an AnswerInline() callback: of any backend, or, for the innermost
  // callback, of `backend`.
  static bool IsInCallback() { return answering_ != nullptr; }
  static bool IsInCallbackOf(const Backend& backend) { return answering_ == &backend; }

 protected:
  static constinit inline thread_local const Backend* answering_ = nullptr;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_INLINE_BACKEND_H_
