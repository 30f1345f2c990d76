// A call that is under way, and then its result.
#ifndef TENURE_C_CALL_H_
#define TENURE_C_CALL_H_

#include <memory>
#include <mutex>
#include <stop_token>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "c/signal.h"
#include "client/waiting/stop_hook.h"
#include "tenure/c.h"
#include "tenure/coordinator.h"

namespace tenure::c {

template <auto kFree>
struct FreeWith {
  void operator()(auto* handle) const { kFree(handle); }
};

// At most one handle is set.
struct Result {
  tenure_leader* TakeLeader() {
    if (on_taken != nullptr && value == nullptr) on_taken();
    return leader.release();
  }
  tenure_value* TakeValue() {
    if (on_taken != nullptr && value != nullptr) on_taken();
    return value.release();
  }

  std::unique_ptr<tenure_guard, FreeWith<tenure_guard_free>> guard;
  std::unique_ptr<tenure_holders, FreeWith<tenure_holders_free>> holders;
  std::unique_ptr<tenure_leader, FreeWith<tenure_leader_free>> leader;
  std::unique_ptr<tenure_attempt, FreeWith<tenure_attempt_free>> attempt;
  std::unique_ptr<tenure_bytes, FreeWith<tenure_bytes_free>> response;
  std::unique_ptr<tenure_value, FreeWith<tenure_value_free>> value;
  absl::AnyInvocable<void()> on_taken;  // for the leader or the value of an observer
};
using Done = absl::AnyInvocable<void(absl::StatusOr<Result>) &&>;

// Passes the answer of a call without a result to `done`.
absl::AnyInvocable<void(absl::Status) &&> WithoutResult(Done done);

}  // namespace tenure::c

struct tenure_call {
 public:
  using Begin = absl::FunctionRef<void(std::stop_token cancel, tenure::c::Done done)>;

  // Runs `begin`. Its token fires with `cancel`, or when the call is freed. The call keeps
  // `coordinator`, because a wait ends with its last handle. Always returns OK.
  static absl::Status Start(tenure_call** call, tenure::Coordinator coordinator,
                            std::stop_token cancel, Begin begin);
  // For a call that does not wait for others.
  static absl::Status Start(tenure_call** call, Begin begin) { return Start(call, {}, {}, begin); }
  ~tenure_call();

  const tenure_signal& done() const { return done_; }
  absl::Status status() const;
  // The handle that `take` gets from the result, or null.
  auto Take(const auto& take) {
    const std::lock_guard lock(answer_->mutex);
    return answer_->result.ok() ? take(*answer_->result) : nullptr;
  }

 private:
  struct Answer {
    std::mutex mutex;  // guards `result`
    absl::StatusOr<tenure::c::Result> result = absl::FailedPreconditionError(
        "the call is not done: first wait for the signal tenure_call_done");
    std::stop_source done;
  };

  tenure::Coordinator coordinator_;
  // The callback has a weak reference, so a late result is dropped, which releases it.
  const std::shared_ptr<Answer> answer_ = std::make_shared<Answer>();
  tenure_signal done_{answer_->done.get_token()};
  std::stop_source cancel_;
  tenure::client_internal::StopHook forwards_cancel_;
};

#endif  // TENURE_C_CALL_H_
