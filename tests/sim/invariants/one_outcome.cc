// All callers get the same outcome of an operation. An attempt that was taken over stores no
// outcome. No attempt starts at a completed operation. An attempt starts from the last acknowledged
// recovery point. A new cluster without data has none of the earlier cluster's operations; tokens
// show which cluster answered. A recovered cluster has the operations of the surviving member.
#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "tests/sim/excuses.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class OneOutcome final : public Invariant {
 public:
  explicit OneOutcome(Scene& scene) : Invariant(scene, "one outcome") {}

  // Only in runs with disaster recoveries: tracks the last log entry that changed each operation.
  // Resets the expectations for an operation if a recovery lost that entry.
  void OnApplied(const Actor&, const AppliedEntry& applied) override {
    if (!scene_.plan.On(Fault::kRecovery)) return;
    const Index index = applied.entry.index;
    if (applied.first && applied.entry.BeginsCluster()) {
      const ClusterFacts& next = scene_.facts.clusters[applied.cluster];
      for (const auto& [key, stored] : stored_) {
        if (index == 1 || !excuses::IsLost(next, stored)) continue;
        scene_.marks.Visit("operation lost by a recovery");
        keys_[{key, scene_.facts.OriginOf(applied.machine.revision())}] = {
            .lost_below = applied.machine.revision()};
      }
      std::erase_if(stored_, [&](const auto& each) {
        return index == 1 || excuses::IsLost(next, each.second);
      });
    }
    for (std::size_t i = 0; i < applied.commands.size(); ++i) {
      const Operation& operation = applied.commands[i].operation;
      const ReplyResult& result = applied.applied.replies[i].result;
      if (std::holds_alternative<AttemptStarted>(result)) {
        if (const auto* begin = std::get_if<Begin>(&operation)) Store(begin->key, index);
      } else if (std::holds_alternative<AttemptExtended>(result)) {
        if (const auto* point = std::get_if<Checkpoint>(&operation)) Store(point->key, index);
      } else if (std::holds_alternative<AttemptFinished>(result)) {
        if (const auto* finish = std::get_if<FinishAttempt>(&operation)) Store(finish->key, index);
      }
    }
    for (const SessionEvent& event : applied.applied.events) {
      if (const auto* start = std::get_if<AttemptStartedEvent>(&event.body))
        Store(start->key, index);
    }
  }
  void OnAttempt(const std::string& key, Revision token, const std::string& point,
                 absl::Duration asked) override {
    Key& known = KeyOf(key, token);
    if (IsVoid(known, token)) return;
    known.newest = std::max(known.newest, token);
    if (known.outcome != 0 && known.outcome_at < asked) {
      return Fail(absl::StrCat(key, " has the outcome of attempt ", known.outcome, ", and attempt ",
                               token, " begins"));
    }
    int reached = 0;
    if (!point.empty() && !absl::SimpleAtoi(point, &reached)) {
      return Fail(absl::StrCat(key, " has a recovery point that nobody gave: ", point));
    }
    if (known.point_at < asked && reached < known.point) {
      Fail(absl::StrCat("attempt ", token, " at ", key, " begins at recovery point ", reached,
                        ", and ", known.point, " was acknowledged before it asked"));
    }
  }
  void OnCheckpoint(const std::string& key, Revision token, const std::string& point) override {
    Key& known = KeyOf(key, token);
    int reached = 0;
    if (IsVoid(known, token) || !absl::SimpleAtoi(point, &reached)) return;
    known.point = std::max(known.point, reached);
    known.point_at = scene_.world.now();
  }
  void OnOutcome(const std::string& key, Revision token, absl::Duration asked) override {
    Key& known = KeyOf(key, token);
    if (IsVoid(known, token)) return;
    if (token < known.newest) {
      return Fail(absl::StrCat(key, " has the outcome of attempt ", token, ", which attempt ",
                               known.newest, " had taken over"));
    }
    if (known.outcome == 0) {
      known.outcome = token;
      known.outcome_at = scene_.world.now();
    } else if (known.outcome != token) {
      Fail(absl::StrCat(key, " has the outcome of attempt ", known.outcome, " and that of ", token,
                        ", asked for at ", absl::FormatDuration(asked)));
    }
  }

 private:
  struct Key {
    Revision outcome = 0;  // the token of the attempt that stored the outcome; 0: none known
    absl::Duration outcome_at;
    Revision newest = 0;  // token of the newest attempt
    int point = 0;
    absl::Duration point_at;
    Revision lost_below = 0;  // a recovery may have lost the data of attempts with lower tokens
  };
  bool IsVoid(const Key& known, Revision token) const {
    return token < known.lost_below || excuses::TwoMayServe(scene_.facts);
  }
  void Store(const std::string& key, Index index) {
    Index& last = stored_[key];
    last = std::max(last, index);
  }
  Key& KeyOf(const std::string& key, Revision token) {
    return keys_[{key, scene_.facts.OriginOf(token)}];
  }

  std::map<std::pair<std::string, Revision>, Key> keys_;
  std::map<std::string, Index> stored_;
};

}  // namespace

std::unique_ptr<Invariant> NewOneOutcome(Scene& scene) {
  return std::make_unique<OneOutcome>(scene);
}

}  // namespace tenure::sim
