// While a seat is reserved, it is granted only to requests with that id. A request with
// must_be_reserved is granted only if this cluster has reserved all its seats under its id, and has
// granted none of them to another caller since.
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/sim/excuses.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class Reservations final : public Invariant {
  using Claim = std::pair<SessionId, Sequence>;
  // A grant or a Reserve, by the revision at which it happened.
  using Steps = std::map<Revision, std::variant<AcquireAll, ReserveLocks>>;
  struct Reserved {
    std::string id;
    std::int64_t until_ns = 0;
  };
  struct State {
    std::set<Claim> seen;
    std::map<Claim, AcquireAll> waits;
    std::map<std::string, Reserved> seats;  // until another caller gets the seat
  };

 public:
  explicit Reservations(Scene& scene) : Invariant(scene, "reservations") {}

  void OnApplied(const Actor&, const AppliedEntry& applied) override {
    if (!applied.first || !scene_.plan.reservations ||
        excuses::IsInherited(scene_.facts, applied.cluster, applied.entry))
      return;
    state_ = &states_[applied.cluster];
    now_ns_ = applied.entry.stamp_ns;
    Steps steps;
    for (std::size_t i = 0; i < applied.commands.size(); ++i)
      Collect(applied.commands[i], applied.applied.replies[i], steps);
    for (const SessionEvent& event : applied.applied.events) Collect(event, steps);
    for (const auto& [revision, step] : steps)
      std::visit([this](const auto& one) { Follow(one); }, step);
  }

 private:
  void Collect(const Command& command, const Reply& reply, Steps& steps) {
    const Claim claim = {command.session, command.sequence};
    if (reply.code != ReplyCode::kOk || !state_->seen.insert(claim).second) return;
    if (const auto* reserve = std::get_if<ReserveLocks>(&command.operation)) {
      steps.emplace(reply.revision, *reserve);
    } else if (const auto* broken = std::get_if<BreakLock>(&command.operation)) {
      // It names a reservation of an earlier entry, so it precedes each Reserve of this one.
      if (state_->seats.erase(broken->name) > 0) scene_.marks.Visit("reservation broken");
    } else if (const auto* all = std::get_if<AcquireAll>(&command.operation)) {
      if (!absl::StartsWith(all->locks[0].name, kSeatPrefix)) return;
      if (const auto* granted = std::get_if<LockGranted>(&reply.result))
        steps.emplace(granted->token, *all);
      if (std::holds_alternative<LockQueued>(reply.result)) state_->waits.emplace(claim, *all);
    }
  }

  void Collect(const SessionEvent& event, Steps& steps) {
    if (const auto* granted = std::get_if<LockGrantedEvent>(&event.body)) {
      if (auto wait = state_->waits.extract({event.session, granted->acquire}))
        steps.emplace(granted->token, std::move(wait.mapped()));
    } else if (const auto* ended = std::get_if<WaitEndedEvent>(&event.body)) {
      if (ended->reason == WaitEnd::kNotReserved) scene_.marks.Visit("confirmation waited in vain");
    }
  }

  void Follow(const ReserveLocks& reserve) {
    scene_.marks.Visit(reserve.lasts_ns > 0 ? "seats reserved" : "reservation cancelled");
    for (const std::string& name : reserve.names) {
      state_->seats[name] = {reserve.id, now_ns_ + reserve.lasts_ns};
      if (reserve.lasts_ns == 0) state_->seats.erase(name);
    }
  }

  void Follow(const AcquireAll& granted) {
    if (granted.must_be_reserved) scene_.marks.Visit("reservation confirmed");
    for (const LockInSet& seat : granted.locks) {
      const auto found = state_->seats.find(seat.name);
      const bool is_reserved = found != state_->seats.end();
      if (is_reserved && !granted.reservation.empty() && found->second.id == granted.reservation)
        continue;
      if (granted.must_be_reserved) {
        return Fail(absl::StrCat(granted.reservation, " is confirmed, but ", seat.name,
                                 " was not kept for it"));
      }
      if (is_reserved && now_ns_ < found->second.until_ns) {
        return Fail(absl::StrCat(seat.name, " is granted to '", granted.reservation,
                                 "' while it is reserved for '", found->second.id, "'"));
      }
      if (is_reserved) state_->seats.erase(found);
    }
  }

  std::map<ClusterId, State> states_;  // a recovered cluster vouches for no earlier reservation
  State* state_ = nullptr;             // of the cluster whose entry is being checked
  std::int64_t now_ns_ = 0;
};

}  // namespace

std::unique_ptr<Invariant> NewReservations(Scene& scene) {
  return std::make_unique<Reservations>(scene);
}

}  // namespace tenure::sim
