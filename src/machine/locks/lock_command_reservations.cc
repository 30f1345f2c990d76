// The commands and checks of reservations (README.md, Reservations).
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "machine/locks/lock_command.h"

namespace tenure::machine {
namespace {

// So a mistaken value cannot block a lock for ever. A change needs a new machine version.
constexpr std::int64_t kReservationMaxNs = 86'400'000'000'000;

}  // namespace

void LockCommand::Run(const ReserveLocks& reserve) {
  if (!CheckLength("the reservation's id", reserve.id, *core_, &Limits::label_bytes_max, reply_))
    return;
  if (reserve.lasts_ns < 0 || reserve.lasts_ns > kReservationMaxNs)
    return Refuse(ReplyCode::kInvalid, "a reservation lasts from zero to 24 hours");
  // An operator may have lowered the limit since the grant.
  const std::uint64_t most = std::max(core_->limits.locks_at_once_max, kLocksAtOnceMax);
  if (reserve.names.empty() || reserve.names.size() > most)
    return Refuse(ReplyCode::kInvalid, "from 1 to ", most, " locks can be reserved at once");
  std::vector<Lock*> held;
  for (const std::string& name : reserve.names) {
    const Claim* const hold = FindHold({ObjectKind::kLock, name}, reserve.token);
    if (hold == nullptr) return;
    if (hold->mode != LockMode::kExclusive)
      return Refuse(ReplyCode::kInvalid, "'", name, "' is not held exclusively");
    held.push_back(hold->lock);
  }
  // No quota refuses this. Each of these holds has passed one, and the next request meets it again.
  for (Lock* const lock : held) {
    const Revision revision = core_->Raise();
    std::unique_ptr<Reservation> made;
    if (reserve.lasts_ns > 0) {
      made = std::make_unique<Reservation>(
          Reservation{reserve.id, revision, SaturatingAdd(core_->now_ns, reserve.lasts_ns),
                      session_.label, lock->held.value, session_.client});
    }
    core_->recorder.OnReserved(lock->held, reserve.lasts_ns);
    locks_.SetReservation(*lock, std::move(made));
  }
  reply_.result = LocksReserved{};
}

void LockCommand::BreakReservation(Lock& lock, absl::string_view reason) {
  core_->Raise();
  core_->recorder.OnReservationBroken(lock, ByWhom("ended", reason));
  std::uint64_t steps = kStepsPerCommand;
  locks_.EndReservation(lock, steps);
  reply_.result = LockBroken{};
}

bool LockCommand::CheckReservation(const AcquireLock& asked) const {
  const auto invalid = [this](const char* why) { return Fail(ReplyCode::kInvalid, why); };
  if (asked.reservation.empty()) return invalid("must_be_reserved needs the reservation's id");
  if (asked.mode != LockMode::kExclusive) return invalid("only exclusive locks are reserved");
  if (asked.detect_deadlock) return invalid("a request with a reservation detects no deadlocks");
  return CheckLength("the reservation's id", asked.reservation, *core_, &Limits::label_bytes_max,
                     reply_);
}

bool LockCommand::CheckKept(const Lock* lock, const AcquireLock& asked) const {
  return (lock != nullptr && lock->WasKeptFor(asked.reservation)) ||
         Fail(ReplyCode::kAbsent, "'", asked.name, "' is not reserved under this id: ",
              lock != nullptr && lock->IsReservedAgainst(asked.reservation)
                  ? "it has another reservation"
                  : "the reservation has expired, was ended, or is older than a recovery or a new "
                    "start");
}

}  // namespace tenure::machine
