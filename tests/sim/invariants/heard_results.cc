// A client hears only the results of entries that a cluster has committed as its own, and not of
// those that a recovery has merely kept. It hears its session's events without a gap.
#include <map>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "tests/sim/excuses.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class HeardResults final : public Invariant {
 public:
  explicit HeardResults(Scene& scene) : Invariant(scene, "heard results") {}

  void OnApplied(const Actor&, const AppliedEntry& applied) override {
    if (!applied.first || scene_.plan.clients_with_member == 0) return;
    for (const Command& command : applied.commands) ran_.emplace(command.session, command.sequence);
    for (const SessionEvent& event : applied.applied.events)
      events_[event.session].insert(event.revision);
  }
  void OnReply(SessionId session, Sequence sequence) override {
    if (!ran_.contains({session, sequence}))
      Fail(absl::StrCat("session ", session, " has a reply to ", sequence, ", which never ran"));
  }
  void OnEvent(const SessionEvent& event) override {
    if (std::holds_alternative<SessionEndedEvent>(event.body) || excuses::TwoMayServe(scene_.facts))
      return;
    Revision& heard = heard_[event.session];
    if (event.revision <= heard) return;
    const std::set<Revision>& all = events_[event.session];
    if (const auto next = all.upper_bound(heard); next == all.end() || *next != event.revision) {
      Fail(absl::StrCat("session ", event.session, " hears of revision ", event.revision,
                        ", which is not its next event after ", heard));
    }
    heard = event.revision;
  }

 private:
  std::set<std::pair<SessionId, Sequence>> ran_;
  std::map<SessionId, std::set<Revision>> events_;
  std::map<SessionId, Revision> heard_;
};

}  // namespace

std::unique_ptr<Invariant> NewHeardResults(Scene& scene) {
  return std::make_unique<HeardResults>(scene);
}

}  // namespace tenure::sim
