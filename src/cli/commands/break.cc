// `tenure break` takes a lock, a leadership or an attempt from its holder. `tenure forget` deletes
// the stored outcome of an idempotency key. Both are for administrators.
#include <pwd.h>
#include <unistd.h>

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/escape.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/commands/key_store.h"
#include "cli/flags/exit_status.h"
#include "cli/io/print.h"
#include "cli/output/json.h"
#include "tenure/coordinator.h"
#include "tenure/election.h"
#include "tenure/idempotency.h"
#include "tenure/mutex.h"

namespace tenure::cli {
namespace {

// Returns "user@host", which the cluster records as the author of a break. The default label has a
// process id, which means nothing once this process has exited.
std::string UserAtHost() {
  const passwd* const user = getpwuid(getuid());
  char host[256] = {};
  gethostname(host, sizeof(host) - 1);
  return absl::StrCat(user == nullptr ? absl::StrCat(getuid()) : user->pw_name, "@", host);
}

int Fail(const absl::Status& status) {
  Complain("break", status.message());
  // kNotFound means that there is nothing to break. It gets exit status 75 instead of the general
  // 69, so that scripts can tell it from an unreachable cluster.
  return status.code() == absl::StatusCode::kNotFound ? kExitNotAcquired : ExitStatusFor(status);
}

class Breaker {
 public:
  Breaker(Coordinator coordinator, const BreakFlags& flags)
      : coordinator_(std::move(coordinator)), flags_(flags) {}

  // Breaks the grant or ends the lock delay or the reservation, and returns the text to print.
  absl::StatusOr<std::string> Run() {
    if (flags_.delay) return EndDelay();
    if (flags_.reservation) return EndReservation();
    const absl::StatusOr<LockHolder> holder = Find();
    if (!holder.ok()) return holder.status();
    if (absl::Status broken = Break(holder->token); !broken.ok()) return broken;
    // Breaking a lock may start a lock delay, so the lock is inspected again to print that delay.
    // Elections and idempotency keys have no such delay.
    const bool lock = flags_.what == BreakFlags::What::kLock;
    const absl::StatusOr<LockDescription> after = lock ? Inspect() : LockDescription();
    if (flags_.json) {
      return BreakJson(flags_.name, holder->token, holder->label, after.ok() ? &*after : nullptr);
    }
    const bool held_back = after.ok() && after->delay != 0;
    return absl::StrCat(flags_.name, " was taken from ", holder->label, ", token ", holder->token,
                        held_back ? absl::StrCat("; it is ", HeldBack(*after)) : "",
                        after.ok() && after->reserved.revision != 0
                            ? "; it stays reserved, see --reservation"
                            : "");
  }

 private:
  absl::StatusOr<LockDescription> Inspect() {
    return coordinator_.mutex(flags_.name).Inspect(flags_.timeout);
  }
  static std::string HeldBack(const LockDescription& lock) {
    return absl::StrCat(
        "held back for another ",
        absl::FormatDuration(absl::Ceil(absl::Nanoseconds(lock.delay_left_ns), absl::Seconds(1))),
        " (lock_delay)");
  }

  absl::StatusOr<std::string> EndDelay() {
    const auto lock = Inspect();
    if (!lock.ok()) return lock.status();
    if (lock->delay == 0 || (flags_.token != 0 && flags_.token != lock->delay)) {
      const std::string which = flags_.token == 0 ? "" : absl::StrCat(" with token ", flags_.token);
      return absl::NotFoundError(absl::StrCat("no delay", which, " holds ", flags_.name, " back"));
    }
    if (absl::Status ended = Break(lock->delay); !ended.ok()) return ended;
    const LockDescription free;
    if (flags_.json) return BreakJson(flags_.name, lock->delay, "", &free);
    return absl::StrCat(flags_.name, " is no longer held back");
  }

  absl::StatusOr<std::string> EndReservation() {
    const auto lock = Inspect();
    if (!lock.ok()) return lock.status();
    const ReservationRecord& reserved = lock->reserved;
    if (reserved.revision == 0 || (flags_.token != 0 && flags_.token != reserved.revision)) {
      const std::string which = flags_.token == 0 ? "" : absl::StrCat(" with token ", flags_.token);
      return absl::NotFoundError(absl::StrCat(flags_.name, " has no reservation", which));
    }
    if (absl::Status ended = Break(reserved.revision); !ended.ok()) return ended;
    if (flags_.json) return BreakJson(flags_.name, reserved.revision, reserved.label, &*lock);
    return absl::StrCat(
        flags_.name, " is no longer reserved by ", reserved.label,
        lock->holder.session == 0 ? "" : "; it has a holder, which can reserve it again");
  }

  // Returns the holder that --token names, or the only holder.
  absl::StatusOr<LockHolder> Find() {
    switch (flags_.what) {
      case BreakFlags::What::kLock: {
        const auto lock = Inspect();
        return lock.ok() ? FindAmong(*lock) : lock.status();
      }
      case BreakFlags::What::kElection: {
        const auto election = coordinator_.election(flags_.name).Describe(flags_.timeout);
        return election.ok() ? Check(election->leader, "leads") : election.status();
      }
      case BreakFlags::What::kKey: {
        const auto key = StoreOf(coordinator_, flags_.keys).Get(flags_.name, flags_.timeout);
        if (key.ok() && key->state == OperationState::kAbsent)
          PointToCallers("break", coordinator_, flags_.keys, flags_.timeout);
        return key.ok() ? Check(key->holder, "attempts") : key.status();
      }
    }
    return absl::InternalError("no such thing to break");
  }

  absl::Status Break(Revision token) {
    switch (flags_.what) {
      case BreakFlags::What::kLock:
        return coordinator_.BreakLock(flags_.name, token, flags_.reason, flags_.timeout);
      case BreakFlags::What::kElection:
        return coordinator_.BreakLeadership(flags_.name, token, flags_.reason, flags_.timeout);
      case BreakFlags::What::kKey:
        return coordinator_.BreakAttempt(StoreOf(coordinator_, flags_.keys).scope(), flags_.name,
                                         token, flags_.reason, flags_.timeout);
    }
    return absl::InternalError("no such thing to break");
  }

  absl::StatusOr<LockHolder> Check(LockHolder holder, absl::string_view verb) const {
    if (flags_.token != 0 && holder.token != flags_.token) {
      // --token differs from the holder that was just read. That answer may be outdated, so the
      // break is sent anyway, and the cluster checks the token.
      holder = LockHolder();
      holder.label = "its holder";
      holder.token = flags_.token;
    } else if (holder.session == 0) {
      return absl::NotFoundError(absl::StrCat("nobody ", verb, " ", flags_.name));
    }
    return holder;
  }

  absl::StatusOr<LockHolder> FindAmong(const LockDescription& lock) const {
    if (flags_.token == 0 && lock.shares > 1) {
      std::string tokens;
      for (const LockHolder& holder : lock.sharers) {
        absl::StrAppend(&tokens, tokens.empty() ? "" : ", ", holder.token);
      }
      return absl::InvalidArgumentError(absl::StrCat(lock.shares, " holders share ", flags_.name,
                                                     ": choose one with --token: ", tokens));
    }
    for (const LockHolder& holder : lock.sharers) {
      if (holder.token == flags_.token) return holder;
    }
    if (flags_.token != 0 && flags_.token == lock.delay) {
      return absl::NotFoundError(absl::StrCat("nobody holds ", flags_.name, " with token ",
                                              flags_.token,
                                              ": that is the token of a lock delay, see --delay"));
    }
    const bool means_reservation =
        flags_.token == 0 ? lock.holder.session == 0 : flags_.token == lock.reserved.revision;
    if (lock.reserved.revision != 0 && means_reservation) {
      return absl::NotFoundError(absl::StrCat(flags_.name, " is reserved by ", lock.reserved.label,
                                              ", and has no such holder: see --reservation"));
    }
    if (flags_.token == 0 && lock.holder.session == 0 && lock.delay != 0) {
      return absl::NotFoundError(
          absl::StrCat("nobody holds ", flags_.name, "; it is ", HeldBack(lock), ", see --delay"));
    }
    return Check(lock.holder, "holds");
  }

  Coordinator coordinator_;
  const BreakFlags& flags_;
};

// Forgetting an absent key succeeds, so a mistyped key or scope needs a word.
absl::Status ForgetKey(const Coordinator& coordinator, const ForgetFlags& flags) {
  const IdempotencyStore store = StoreOf(coordinator, flags.keys);
  const absl::StatusOr<OperationDescription> key = store.Get(flags.key, flags.timeout);
  if (!key.ok()) return key.status();
  if (key->state == OperationState::kAbsent) {
    Complain("forget", "nothing is stored under that key: check its spelling and its --scope");
    PointToCallers("forget", coordinator, flags.keys, flags.timeout);
  }
  return store.Forget(flags.key, flags.timeout);
}

}  // namespace

int RunForget(const ForgetFlags& flags) {
  absl::StatusOr<Coordinator> coordinator =
      ConnectTo(flags.endpoints, {.session = {.may_use_reserve = true}});
  const absl::Status forgotten =
      coordinator.ok() ? ForgetKey(*coordinator, flags) : coordinator.status();
  if (forgotten.ok()) return kExitOk;
  Complain("forget", forgotten.message());
  return absl::IsFailedPrecondition(forgotten) ? kExitNotAcquired : ExitStatusFor(forgotten);
}

int RunBreak(const BreakFlags& flags) {
  CoordinatorOptions options;
  options.session.label = UserAtHost();  // the cluster records this as who did the break
  options.session.may_use_reserve = true;
  absl::StatusOr<Coordinator> coordinator = ConnectTo(flags.endpoints, std::move(options));
  if (!coordinator.ok()) return Fail(coordinator.status());
  const absl::StatusOr<std::string> text = Breaker(*std::move(coordinator), flags).Run();
  if (!text.ok()) return Fail(text.status());
  return ExitStatusFor(Print("break", (flags.json ? *text : Printable(*text)) + "\n"));
}

}  // namespace tenure::cli
