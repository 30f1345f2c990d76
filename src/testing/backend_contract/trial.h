// The state of one rule's check.
#ifndef TENURE_TESTING_BACKEND_CONTRACT_TRIAL_H_
#define TENURE_TESTING_BACKEND_CONTRACT_TRIAL_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "client/waiting/blocking.h"
#include "tenure/coordinator.h"
#include "tenure/testing/backend_contract.h"

namespace tenure::for_testing::backend_contract {

// Has two clients and a name of its own. The first fault is its result.
class Trial {
 public:
  Trial(const BackendContractOptions& options, const std::string& rule)
      : timeout_(options.timeout),
        name_(options.prefix + rule),
        one_(options.connect(), {.session = {.label = "one"}}),
        two_(options.connect(), {.session = {.label = "two"}}),
        features_(one_.backend()->features()) {}

  absl::Status result() const { return result_; }
  absl::Duration timeout() const { return timeout_; }

  bool Expect(bool holds, absl::string_view fault) {
    if (!holds) result_.Update(absl::FailedPreconditionError(fault));
    return holds;
  }
  bool Code(const absl::Status& status, absl::StatusCode code, absl::string_view what) {
    return Expect(status.code() == code,
                  absl::StrCat(what, " gives ", status.ToString(), ", and not ",
                               absl::StatusCodeToString(code)));
  }
  bool Ok(const absl::Status& status, absl::string_view what) {
    return Code(status, absl::StatusCode::kOk, what);
  }

  Instant Now() const { return one_.backend()->loop().Now(); }
  absl::Duration Since(Instant start) const { return Now().HolderElapsed(start); }
  // Looks a hundred times a second, because a sink may run on any thread. Ends at the first fault.
  void Await(absl::FunctionRef<bool()> has_come, absl::string_view what) {
    Loop& loop = one_.backend()->loop();
    for (const Instant start = Now(); result_.ok() && !has_come();) {
      Expect(Since(start) < timeout_, absl::StrCat(what, " does not come"));
      KeepSessionsAlive();
      TimerHandle pause;
      client_internal::Block<absl::Status>(loop, [&](auto done) {
        pause = loop.At(Now() + absl::Milliseconds(10),
                        [done = std::move(done)]() mutable { done(absl::OkStatus()); });
      }).IgnoreError();
    }
  }

  using Renewer = std::function<void()>;
  void AddRenewer(std::weak_ptr<Renewer> renewer) { renewers_.push_back(std::move(renewer)); }

 protected:
  void KeepSessionsAlive() {
    for (const auto& renewer : renewers_) {
      if (const auto renew = renewer.lock()) (*renew)();
    }
  }
  void Skip(absl::string_view why) { result_.Update(absl::UnimplementedError(why)); }

  const absl::Duration timeout_;
  const std::string name_;
  Coordinator one_, two_;
  const BackendFeatures features_;

 private:
  absl::Status result_;
  std::vector<std::weak_ptr<Renewer>> renewers_;
};

}  // namespace tenure::for_testing::backend_contract

#endif  // TENURE_TESTING_BACKEND_CONTRACT_TRIAL_H_
