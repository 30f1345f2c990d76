// Checks each use of a lock against the rules of docs/use/locks.md, and writes the time line.
#ifndef TENURE_TESTS_SIM_KEPT_JUDGE_H_
#define TENURE_TESTS_SIM_KEPT_JUDGE_H_

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "tenure/mutex.h"
#include "tenure/testing/world.h"
#include "tests/sim/scenario_log.h"

namespace tenure::sim::kept {

class Judge : public ScenarioLog {
 public:
  explicit Judge(const for_testing::World& world) : ScenarioLog(&world), world_(world) {}

  // A caller has got `guard`, which stays in place until OnEnd. Its process has run without a pause
  // for `awake`. Returns true if the grant was used before.
  bool OnUse(const LockGuard& guard, absl::Duration keep, absl::Duration awake) {
    const Revision token = guard.token();
    const auto [grant, fresh] = grants_.try_emplace(token, Grant{world_.now()});
    Lock& lock = locks_[guard.name()];
    Note(fresh ? "granted " : "reused ", guard.name(), ", token ", token);
    Count(fresh ? "grant" : "reuse");
    Expect(fresh || grant->second.kept, "the token of a guard that was not kept is used again");
    grant->second.kept = false;
    const absl::Duration age = world_.now() - grant->second.since;
    Expect(age <= keep || age > awake, "a grant is reused after `keep`");
    if (Counts(guard)) {
      Expect(token >= lock.highest, "a valid guard has a lower token than an earlier one");
      for (const LockGuard* const other : lock.users) Expect(!Counts(*other), "two valid users");
    }
    lock.highest = std::max(lock.highest, token);
    lock.users.insert(&guard);
    return !fresh;
  }
  // `may_return`: the guard goes to Keep, and is one that may be kept.
  void OnEnd(const LockGuard& guard, bool may_return) {
    locks_[guard.name()].users.erase(&guard);
    grants_.at(guard.token()).kept = may_return;
  }
  // The holder hears of a break late, so it is excused from then on.
  void OnBreak(Revision token) { broken_.insert(token); }
  bool IsBroken(Revision token) const { return broken_.contains(token); }
  Revision LastToken(const std::string& name) { return locks_[name].highest; }

 private:
  struct Grant {
    absl::Duration since;
    bool kept = false;
  };
  struct Lock {
    Revision highest = 0;
    std::set<const LockGuard*> users;
  };

  bool Counts(const LockGuard& guard) const { return guard.Valid() && !IsBroken(guard.token()); }

  const for_testing::World& world_;
  std::map<Revision, Grant> grants_;
  std::map<std::string, Lock> locks_;
  std::set<Revision> broken_;
};

}  // namespace tenure::sim::kept

#endif  // TENURE_TESTS_SIM_KEPT_JUDGE_H_
