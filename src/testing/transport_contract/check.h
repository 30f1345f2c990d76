// One run of one rule's check: its thread, its deadlines and its result.
#ifndef TENURE_TESTING_TRANSPORT_CONTRACT_CHECK_H_
#define TENURE_TESTING_TRANSPORT_CONTRACT_CHECK_H_

#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/threads/steady_condition.h"
#include "tenure/testing/transport_contract.h"

namespace tenure::for_testing::transport_contract {

// A rule is a function that runs on the check's thread. The first failure is the result. After it,
// Await returns at once, and the probes make no more calls except to clean up. So a rule needs no
// test after each step.
//
// The check's thread waits for the transport without a limit, so work may refer to its stack. The
// thread that called Run enforces the limits.
class Check {
 public:
  static absl::Status Run(const TransportContractOptions& options, void (*rule)(Check&));

  explicit Check(TransportContractOptions options) : options_(std::move(options)) {}
  ~Check();

  const TransportContractOptions& options() const { return options_; }

  // ---- From any thread

  bool ok();
  void Fail(absl::string_view how);
  void Skip(absl::string_view why);
  // Runs `access` under the mutex that guards what the probes record, and wakes all waits.
  void Locked(absl::FunctionRef<void()> access);
  // Blocks until `done`, which runs under the mutex, or until a failure. At most for `limit`.
  void Block(absl::FunctionRef<bool()> done, absl::Duration limit);

  // ---- From the check's thread

  // Begins the step `what`. The check fails unless the next step begins within the timeout plus
  // `extra`.
  void Step(absl::string_view what, absl::Duration extra = absl::ZeroDuration());
  // Runs `work` on `loop` as a step, and waits for it. Also runs after a failure.
  void On(Loop& loop, absl::string_view what, absl::FunctionRef<void()> work);
  // Waits for `done`, which runs under the mutex. Calls `attempt` first, and again after growing
  // pauses. Fails with `otherwise` after the timeout. Returns ok().
  bool Await(
      absl::string_view otherwise, absl::FunctionRef<bool()> done,
      absl::FunctionRef<void()> attempt = [] {});
  // Lets the quiet time pass.
  void Watch();

  // Fails if `loop` does not run. If it belongs to a World, later waits run that world.
  void Adopt(Loop& loop);
  bool in_virtual_time() const { return virtual_loop_ != nullptr; }
  std::string NewAddress();

 private:
  void SetResult(absl::Status result);
  bool AwaitEnd();
  Instant Now();
  void Wait(absl::FunctionRef<bool()> done, absl::Duration limit);

  const TransportContractOptions options_;
  Loop* virtual_loop_ = nullptr;
  std::vector<int> reserved_sockets_;

  std::mutex mutex_;  // guards the following fields
  SteadyCondition changed_;
  absl::Status result_;
  std::string step_;
  Instant step_deadline_;
  bool ended_ = false;
};

}  // namespace tenure::for_testing::transport_contract

#endif  // TENURE_TESTING_TRANSPORT_CONTRACT_CHECK_H_
