// The fixture of the directed tests, which choose the fate of single requests.
#ifndef TENURE_TESTS_ETCD_SIM_FAULT_TEST_H_
#define TENURE_TESTS_ETCD_SIM_FAULT_TEST_H_

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/etcd_sim/scene.h"

namespace tenure::etcd {

using ::testing::IsEmpty;
using ::testing::SizeIs;

// The result of a call with a callback. kDataLoss while there is none.
template <typename T>
class Later {
 public:
  auto Callback() {
    return [result = result_](absl::StatusOr<T> given) { *result = std::move(given); };
  }
  bool pending() const { return absl::IsDataLoss(result_->status()); }
  absl::Status status() const { return result_->status(); }
  bool ok() const { return result_->ok(); }
  T* operator->() { return &result_->value(); }

 private:
  std::shared_ptr<absl::StatusOr<T>> result_ =
      std::make_shared<absl::StatusOr<T>>(absl::DataLossError("no result yet"));
};

using Matches = std::function<bool(const Sent&)>;

inline Matches Putting(const std::string& part) {
  return [part](const Sent& sent) { return sent.Puts(part); };
}
inline Matches Deleting(const std::string& part) {
  return [part](const Sent& sent) { return sent.Deletes(part); };
}
inline Matches Calling(Method method) {
  return [method](const Sent& sent) { return sent.method == method; };
}
inline Matches Granting() { return Putting("!h/"); }

class FaultTest : public ::testing::Test, protected Scene {
 protected:
  FaultTest() {
    etcd.script = [this](const Sent& sent) {
      for (auto rule = rules_.begin(); rule != rules_.end(); ++rule) {
        if (!absl::StartsWith(sent.client, rule->clients) || !rule->matches(sent)) continue;
        const Fate fate = rule->fate;
        if (rule->once) rules_.erase(rule);
        return fate;
      }
      return Fate();
    };
  }
  ~FaultTest() override {
    for (const Rule& rule : rules_) EXPECT_FALSE(rule.once) << "a planned fault did not happen";
  }

  // Gives a fate to the next, or each, matching request of the clients whose names begin with
  // `clients`. Earlier rules come first.
  void Once(const std::string& clients, Matches matches, Fate fate) {
    rules_.push_back({clients, std::move(matches), fate, true});
  }
  void Always(const std::string& clients, Matches matches, Fate fate) {
    rules_.push_back({clients, std::move(matches), fate, false});
  }
  void EndAlways() {
    rules_.remove_if([](const Rule& rule) { return !rule.once; });
  }

  // Long enough for several round trips, and too short for any timeout or renewal.
  void Settle() { world.RunFor(absl::Milliseconds(150)); }
  // Lets the held requests and answers arrive.
  void Land() {
    etcd.Release();
    Settle();
  }

  // Starts a call, and settles.
  Later<LockGuard> Lock(const Coordinator& client, const std::string& name,
                        const LockOptions& options = {}) {
    Later<LockGuard> guard;
    client.mutex(name).Lock(options, guard.Callback());
    Settle();
    return guard;
  }
  Later<Begun> BeginAt(const Coordinator& client, const std::string& key,
                       const BeginOptions& options = {}) {
    Later<Begun> begun;
    client.idempotency("s").Begin(key, "f", options, begun.Callback());
    Settle();
    return begun;
  }

  // Stores an outcome, which the auditor expects to stay for `retention`.
  void Finish(const Coordinator& client, const std::string& key,
              absl::Duration retention = absl::ZeroDuration()) {
    std::string response = absl::StrCat("outcome ", auditor.Now());
    const auto run = [&](Attempt& /*attempt*/) {
      auditor.ExpectKept(response, retention);
      return response;
    };
    const ExecuteOptions options{.retention =
                                     retention > absl::ZeroDuration() ? retention : absl::Hours(1)};
    EXPECT_EQ(client.idempotency("s").Execute(key, "f", run, options).value_or("error"), response);
  }

 private:
  struct Rule {
    std::string clients;
    Matches matches;
    Fate fate;
    bool once = false;
  };
  std::list<Rule> rules_;
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_FAULT_TEST_H_
