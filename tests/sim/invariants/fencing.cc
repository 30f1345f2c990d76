// Each grant has a token greater than all earlier ones, over all locks, elections, attempts and
// clusters of a run. That holds however the client learns of the grant: by an answer, by the answer
// to a repeat or a cancellation, or by an event. A client learns only of its own grants. The fences
// of one lock's grants never decrease. A gate that refuses tokens below the highest it has seen
// always admits the newest holder. After that it refuses every earlier holder, even if clocks
// exceed their drift bound and two clients believe that they hold the lock.
#include "tenure/fencing.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/sim/excuses.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class Fencing final : public Invariant {
  // Identifies a request: its session and its sequence number.
  using Claim = std::pair<SessionId, Sequence>;
  struct Grant {
    Claim claim;
    std::string lock;  // empty: not granted to an AcquireLock
    Revision fence = 0;
    bool reentrant = false;  // a reentrant grant of a lock that the session holds
  };

 public:
  explicit Fencing(Scene& scene) : Invariant(scene, "fencing") {}

  void OnGranted(const Hold& hold, absl::Span<const Hold* const>) override {
    CheckTokenWasGranted(hold.client, hold.lock, hold.session, hold.token);
    if (!held_.insert(hold.token).second)
      Fail(absl::StrCat("client ", hold.client, " has token ", hold.token, " of ", hold.lock,
                        ", which was somebody's before"));
  }
  void OnShared(const Share& share, absl::Span<const Share* const>) override {
    CheckTokenWasGranted(share.client, share.name, share.session, share.token);
  }
  void OnGuardedWrite(const Hold& hold) override {
    std::unique_ptr<FencingGate>& gate = gates_[hold.lock];
    if (gate == nullptr) gate = std::make_unique<FencingGate>();
    const Revision seen = gate->seen();
    const bool admitted = gate->Admit(hold.token).ok();
    ++scene_.counts.gate_writes;
    if (!admitted) {
      ++scene_.counts.gate_refusals;
      // The writer's guard was valid, but a later holder has already written.
      if (!scene_.plan.wild_clocks && !excuses::TwoMayServe(scene_.facts))
        Fail(absl::StrCat("the gate of ", hold.lock, " refuses token ", hold.token,
                          " of a holder that is Valid(): it saw ", seen));
      scene_.marks.Visit("stale holder refused by the gate");
    } else if (hold.token < seen) {
      Fail(absl::StrCat("the gate of ", hold.lock, " admits token ", hold.token, " after ", seen));
    }
  }
  void OnApplied(const Actor&, const AppliedEntry& applied) override {
    if (!applied.first) return;
    // Sorted by token, which is the order of granting. Replies and events may have another order.
    std::multimap<Revision, Grant> grants;
    for (std::size_t i = 0; i < applied.commands.size(); ++i) {
      const Command& command = applied.commands[i];
      const Reply& reply = applied.applied.replies[i];
      if (!excuses::GetsPreRecoveryAnswer(scene_.facts, applied.cluster, applied.machine.version(),
                                          command.session)) {
        CollectGrants(command, reply, &grants);
      } else if (const auto* granted = std::get_if<LockGranted>(&reply.result)) {
        given_.try_emplace(granted->token, Claim{command.session, command.sequence});
      }
    }
    for (const SessionEvent& event : applied.applied.events) CollectGrants(event, &grants);
    // Reentrant grants come last, because the first grant may be in this same entry.
    for (const bool reentrant : {false, true}) {
      for (const auto& [token, grant] : grants) {
        if (grant.reentrant == reentrant) CheckGrant(applied, token, grant);
      }
    }
    newest_ = std::max(newest_, applied.machine.revision());
    if (scene_.plan.split_brain) newest_of_[applied.cluster] = applied.machine.revision();
  }

 private:
  void CollectGrants(const Command& command, const Reply& reply,
                     std::multimap<Revision, Grant>* grants) {
    Grant grant{{command.session, command.sequence}};
    if (const auto* acquire = std::get_if<AcquireLock>(&command.operation)) {
      grant.lock = acquire->name;
      if (std::holds_alternative<LockQueued>(reply.result)) waits_[grant.claim] = acquire->name;
    } else if (const auto* cancel = std::get_if<CancelWait>(&command.operation)) {
      grant.claim.second = cancel->acquire;  // the cancel came too late, and returns the grant
    } else if (std::holds_alternative<Downgrade>(command.operation)) {
      return;  // a downgrade keeps its token
    }
    if (const auto* granted = std::get_if<LockGranted>(&reply.result)) {
      grant.fence = granted->fence;
      grant.reentrant = granted->holds > 1;
      grants->emplace(granted->token, std::move(grant));
    } else if (const auto* started = std::get_if<AttemptStarted>(&reply.result)) {
      grants->emplace(started->token, std::move(grant));
    }
  }
  void CollectGrants(const SessionEvent& event, std::multimap<Revision, Grant>* grants) {
    if (const auto* granted = std::get_if<LockGrantedEvent>(&event.body)) {
      // The event does not say whether it grants a lock, a leadership or a set. So the lock's name
      // comes from `waits_`, which has only waits for single locks.
      const Claim claim{event.session, granted->acquire};
      const auto wait = waits_.find(claim);
      grants->emplace(granted->token,
                      Grant{claim, wait == waits_.end() ? "" : wait->second, granted->fence});
    } else if (const auto* started = std::get_if<AttemptStartedEvent>(&event.body)) {
      grants->emplace(started->token, Grant{{event.session, started->begin}});
    }
  }
  void CheckGrant(const AppliedEntry& applied, Revision token, const Grant& grant) {
    const auto show = [](const Claim& claim) {
      return absl::StrCat("session ", claim.first, " for its #", claim.second);
    };
    const auto [known, fresh] = given_.try_emplace(token, grant.claim);
    if (!fresh) {
      const bool reentrant = grant.reentrant && known->second.first == grant.claim.first;
      if (known->second == grant.claim || reentrant) return;
      return Fail(absl::StrCat("token ", token, " was given to ", show(known->second),
                               " and is given to ", show(grant.claim)));
    }
    const bool two = excuses::TwoMayServe(scene_.facts);
    const Revision newest = two ? newest_of_[applied.cluster] : newest_;
    if (token <= newest || token > applied.machine.revision())
      return Fail(absl::StrCat("entry ", applied.entry.index, " gives token ", token, " to ",
                               show(grant.claim), ", and raises revision ", newest, " to ",
                               applied.machine.revision()));
    if (grant.lock.empty() || two) return;
    const Revision fence = grant.fence == 0 ? token : grant.fence;
    Revision& highest = fences_[grant.lock];
    if (fence < highest || fence > token)
      return Fail(absl::StrCat(show(grant.claim), " has ", grant.lock, " with token ", token,
                               " and fence ", fence, " after fence ", highest));
    highest = fence;
  }
  void CheckTokenWasGranted(int client, const std::string& what, SessionId session,
                            Revision token) const {
    const auto known = given_.find(token);
    if (known != given_.end() && known->second.first == session) return;
    Fail(absl::StrCat("client ", client, " is told of token ", token, " for ", what, " in session ",
                      session,
                      known == given_.end() ? ", which nobody gave" : ", which is another's"));
  }

  // The highest revision that any cluster has reached; new tokens must exceed it.
  Revision newest_ = 0;
  std::map<ClusterId, Revision> newest_of_;
  std::map<Revision, Claim> given_;     // by token: the request that got it
  std::map<Claim, std::string> waits_;  // the lock of each queued AcquireLock
  std::set<Revision> held_;             // tokens of guards that clients got
  std::map<std::string, Revision> fences_;
  std::map<std::string, std::unique_ptr<FencingGate>> gates_;
};

}  // namespace

std::unique_ptr<Invariant> NewFencing(Scene& scene) { return std::make_unique<Fencing>(scene); }

}  // namespace tenure::sim
