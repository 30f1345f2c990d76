#include "tenure/testing/backend_contract.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "testing/backend_contract/random_commands.h"
#include "testing/backend_contract/raw_session.h"
#include "testing/backend_contract/subject.h"
#include "testing/backend_contract/trial.h"

namespace tenure::for_testing {
namespace backend_contract {
namespace {

// One method for each rule. Those with a Subject run for a lock, and then for an election.
class Rules : public Trial {
 public:
  using Trial::Trial;

  void Exclusion(const Subject& subject) {
    RawSession holder(*this, one_), other(*this, two_);
    const Revision token = holder.Expect<LockGranted>(subject.Take(), 1, "the first try").token;
    other.Expect<LockHeld>(subject.Take(), 1, "another client's try");
    holder.Expect<LockHeld>(subject.Take(), 2, "the holder's second try");
    const Subject namesake{subject.is_lock() ? ObjectKind::kElection : ObjectKind::kLock, name_};
    other.Expect<LockGranted>(namesake.Take(), 2, "a try of the other kind with the same name");
    holder.Expect<LockReleased>(subject.Release(token), 3, "the release");
    other.Expect<LockGranted>(subject.Take(), 3, "a try after the release");
  }

  void Tokens(const Subject& subject) {
    Revision last = 0;
    for (int i = 0; i < 6; ++i) {
      Subject taken = subject;
      if (features_.global_tokens && i % 3 == 2) taken.name += "-other";
      RawSession holder(*this, i % 2 == 0 ? one_ : two_);
      const Revision token = holder.Expect<LockGranted>(taken.Take(), 1, "a try").token;
      Expect(token > std::exchange(last, token), "a token does not rise");
      Expect(token < Revision{1} << 53, "a token is not below 2^53");
      // The later grants end with their sessions.
      if (i < 3) holder.Expect<LockReleased>(taken.Release(token), 2, "its release");
    }
  }

  void Waiting(const Subject& subject) {
    RawSession first(*this, two_), second(*this, one_);
    const Revision token = ReleaseBefore(subject, first, second);
    Await([&] { return first.Find<LockGrantedEvent>(1) || second.Find<LockGrantedEvent>(1); },
          "the grant after a release");
    RawSession& winner = first.Find<LockGrantedEvent>(1) ? first : second;
    RawSession& loser = &winner == &first ? second : first;
    const Revision next = winner.Await<LockGrantedEvent>(1, "the grant").token;
    Expect(next > token, "the waiter's token does not rise");
    Expect(winner.Expect<LockGranted>(CancelWait{1}, 2, "a cancel after the grant").token == next,
           "a cancel after the grant gets another token");
    loser.Expect<WaitCancelled>(CancelWait{1}, 2, "the other waiter's cancel");
    Expect(!loser.Find<LockGrantedEvent>(1), "both waiters get the grant");
  }

  void EndsOfWaits(const Subject& subject) {
    RawSession holder(*this, one_), waiter(*this, two_);
    const Revision token = holder.Expect<LockGranted>(subject.Take(), 1, "a try").token;
    waiter.Expect<LockQueued>(subject.Take(1'000'000'000), 1, "a wait of a second");
    waiter.Await<WaitEndedEvent>(1, "the end of that wait");
    waiter.Expect<LockQueued>(subject.Take(kWaitForever), 2, "a wait");
    waiter.Expect<WaitCancelled>(CancelWait{2}, 3, "its cancel");
    waiter.Expect<WaitCancelled>(CancelWait{4}, 5, "a cancel before its request");
    waiter.Expect<WaitCancelled>(subject.Take(kWaitForever), 4, "that request");
    holder.Expect<LockReleased>(subject.Release(token), 2, "the release");
    holder.Expect<LockGranted>(subject.Take(), 3, "a try after all waits have ended");
  }

  void StaleTokens(const Subject& subject) {
    RawSession holder(*this, one_), other(*this, two_);
    const auto refuses = [&](Operation operation, Sequence sequence) {
      const absl::StatusOr<Reply> reply = holder.Run(std::move(operation), sequence);
      return reply.ok() && reply->code == ReplyCode::kNotHeld;
    };
    const Revision first = holder.Expect<LockGranted>(subject.Take(), 1, "a try").token;
    holder.Expect<LockReleased>(subject.Release(first), 2, "its release");
    holder.Expect<LockGranted>(subject.Take(), 3, "the next try");
    Expect(refuses(subject.Release(first), 4), "an earlier token's release is not refused");
    Expect(subject.is_lock() || refuses(Proclaim{name_, first, "stale"}, 5),
           "an earlier term's Proclaim is not refused");
    other.Expect<LockHeld>(subject.Take(), 1, "a try after that");
  }

  void Close() {
    absl::StatusOr<Session> session = one_.OpenSession();
    if (!Ok(session.status(), "OpenSession")) return;
    const auto held = session->mutex(name_).Lock({.wait = timeout_});
    const auto term = session->election(name_).Campaign({.wait = timeout_});
    Ok(held.status(), "Lock");
    Ok(session->Close(timeout_), "Close");
    Ok(two_.mutex(name_).TryLock().status(), "TryLock after Close");
    Ok(two_.election(name_).Campaign({.wait = absl::ZeroDuration()}).status(),
       "Campaign after Close");
  }

  void Expiry() {
    FallSilent(/*renews=*/false);
    FallSilent(/*renews=*/true);
  }

  void Renewal() {
    const absl::StatusOr<Session> session = one_.OpenSession({.ttl = absl::Seconds(2)});
    if (!Ok(session.status(), "OpenSession")) return;
    const auto held = session->mutex(name_).Lock({.wait = timeout_});
    if (!Ok(held.status(), "Lock")) return;
    Code(two_.mutex(name_).Lock({.wait = session->ttl() * 1.5}).status(),
         absl::StatusCode::kAborted, "a wait for a holder that renews");
    Ok(held->status(), "the guard after more than a TTL");
  }

  void Observers() {
    Election election = two_.election(name_);
    Observer observer = election.Observe();
    const auto next = [&](ChangeKind kind, const std::string& value, const char* what) {
      const absl::StatusOr<News> news = observer.Next(timeout_);
      if (!Ok(news.status(), what)) return;
      Expect(!news->gap && news->change.kind == kind && news->holder.value == value,
             absl::StrCat(what, " is not reported as such"));
    };
    Ok(observer.Next(timeout_).status(), "the first Next");
    Code(observer.Next(absl::Milliseconds(300)).status(), absl::StatusCode::kAborted,
         "Next without a change");
    absl::StatusOr<Leadership> term =
        one_.election(name_).Campaign({.value = "a", .wait = timeout_});
    if (!Ok(term.status(), "Campaign")) return;
    next(ChangeKind::kGranted, "a", "the new leader");
    Ok(term->Proclaim("b", timeout_), "Proclaim");
    const auto leader = election.Leader(timeout_);
    Expect(leader.ok() && leader->has_value() && (*leader)->value == "b" &&
               (*leader)->term == term->term() && (*leader)->label == "one",
           "a read does not show the last write");
    next(ChangeKind::kValue, "b", "the new value");
    Ok(term->Resign(timeout_), "Resign");
    next(ChangeKind::kReleased, "", "the resignation");
  }

  void Features() {
    const auto has = [this](bool feature, const absl::Status& status, const char* what) {
      Expect(absl::IsUnimplemented(status) != feature,
             absl::StrCat(what, " contradicts features(): ", status.ToString()));
    };
    const auto lock = [this](const char* suffix, LockOptions options) {
      return one_.mutex(name_ + suffix).Lock(std::move(options)).status();
    };
    Ok(one_.CheckReady(timeout_), "CheckReady");
    has(features_.shared_locks, one_.shared_mutex(name_).TryLockShared().status(), "LockShared");
    has(features_.shared_locks, one_.semaphore(name_ + "-s", 2).TryAcquire().status(),
        "a semaphore");
    has(features_.shared_locks, one_.AcquireAll({{name_ + "-a"}}).status(), "AcquireAll");
    has(features_.lock_options, lock("-d", {.lock_delay = absl::Seconds(1)}), "lock_delay");
    has(features_.lock_options, lock("-r", {.owner = "o", .reentrant = true}), "reentrant");
    has(features_.deadlock_detection, lock("-c", {.owner = "o", .detect_deadlock = true}),
        "detect_deadlock");
    has(features_.priorities, one_.election(name_).Campaign({.priority = 1}).status(),
        "a priority");
    has(features_.idempotency, one_.idempotency(name_).Begin("key", "").status(), "Begin");
    has(features_.lists, one_.ListLocks().status(), "ListLocks");
    has(features_.lists, one_.ObservePrefix(name_).Next(timeout_).status(), "ObservePrefix");
    has(features_.breaks, one_.BreakLock(name_ + "-b", 1, "test"), "BreakLock");
    has(features_.shared_values, one_.shared_value(name_).Erase({.timeout = timeout_}),
        "a shared value");
    has(features_.reservations, lock("-v", {.reservation = "id"}), "a reservation");
    has(features_.members, one_.ListQuotas(timeout_).status(), "ListQuotas");
  }

  void Order(const Subject& subject) {
    if (!features_.fair_queues) return Skip("it has no fair queues");
    RawSession first(*this, two_), second(*this, one_);
    ReleaseBefore(subject, first, second);
    first.Await<LockGrantedEvent>(1, "the grant to the first waiter");
  }

  void Shutdown() {
    const absl::StatusOr<LockGuard> held = one_.mutex(name_).Lock({.wait = timeout_});
    const auto start = [&](auto done) {
      two_.mutex(name_).Lock({.wait = timeout_}, std::move(done));
      two_.backend()->Shutdown();
    };
    Code(client_internal::Block<absl::StatusOr<LockGuard>>(two_.backend()->loop(), start).status(),
         absl::StatusCode::kCancelled, "a wait at the shutdown");
    Code(two_.mutex(name_).Inspect(timeout_).status(), absl::StatusCode::kCancelled,
         "a call after it");
  }

  void Revisions(const Subject& subject) {
    RawSession holder(*this, one_), observer(*this, two_);
    Sequence sequence = 0;
    Revision after = 0;
    const auto observe = [&] {
      return observer.Run(Observe{subject.kind, name_, after}, ++sequence);
    };
    const auto catch_up = [&] {
      const absl::StatusOr<Reply> reply = observe();
      const auto observed = observer.Expect<Observed>(reply, "an Observe that is behind");
      if (!reply.ok()) return;
      Expect(reply->revision > after, "the revision of Observed does not rise");
      for (const Change& change : observed.changes) {
        Expect(change.revision > after && change.revision <= reply->revision,
               "a change's revision is not between `after` and that of its reply");
      }
      after = reply->revision;
    };
    catch_up();
    for (const bool takes : {true, false}) {
      const absl::StatusOr<Reply> reply = observe();
      observer.Expect<Observing>(reply, "an Observe that is up to date");
      Expect(reply.ok() && reply->revision >= after, "the revision of Observing is below `after`");
      Ok((takes ? holder.Run(subject.Take(), 1) : holder.Run(CloseSession{}, 0)).status(),
         "a change");
      observer.Await<ChangedEvent>(sequence, "a ChangedEvent with a new revision");
      catch_up();
    }
  }

 private:
  // Lets two sessions wait behind a holder, which then releases. Returns the holder's token.
  Revision ReleaseBefore(const Subject& subject, RawSession& first, RawSession& second) {
    RawSession holder(*this, one_);
    const Revision token = holder.Expect<LockGranted>(subject.Take(), 1, "a try").token;
    first.Expect<LockQueued>(subject.Take(kWaitForever), 1, "the first wait");
    second.Expect<LockQueued>(subject.Take(kWaitForever), 1, "the second wait");
    holder.Expect<LockReleased>(subject.Release(token), 2, "the release");
    return token;
  }

  // A session takes a lock and a term, perhaps renews once and late, and then sends nothing.
  void FallSilent(bool renews) {
    RawSession heir(*this, two_);
    Instant sent = Now();
    RawSession silent(*this, one_, std::min(absl::Seconds(2), timeout_ / 2));
    silent.StopRenewing();
    const auto has_passed = [&](double share) { return Since(sent) >= silent.ttl() * share; };
    const auto in_time = [&](absl::StatusOr<Reply> reply) {
      if (has_passed(0.98)) Skip("the store answers too slowly for a short TTL");
      return reply;
    };
    const auto take = [&](const Subject& subject, Sequence sequence) {
      const auto granted =
          silent.Expect<LockGranted>(in_time(silent.Run(subject.Take(), sequence)), "a try");
      heir.Expect<LockQueued>(in_time(heir.Run(subject.Take(kWaitForever), sequence)), "a wait");
      return granted.token;
    };
    const auto expect_kept = [&](double share) {
      const auto is_over = [&] {
        const bool passed_on = heir.Find<LockGrantedEvent>(1) || heir.Find<LockGrantedEvent>(2);
        if (has_passed(share)) return true;
        return !Expect(!passed_on, "a lock or a term passed on before the TTL was over");
      };
      Await(is_over, "the end of the TTL");
    };
    const Revision token = take({ObjectKind::kLock, name_}, 1);
    const Revision term = take({ObjectKind::kElection, name_}, 2);
    if (renews) {
      expect_kept(0.6);
      const Instant now = Now();
      silent.Expect<SessionRenewed>(in_time(silent.Run(RenewSession{1}, 0)), "a late renewal");
      sent = now;
    }
    expect_kept(0.98);
    Expect(heir.Await<LockGrantedEvent>(1, "the lock of a silent session").token > token,
           "the token after an expiry does not rise");
    Expect(heir.Await<LockGrantedEvent>(2, "the term of a silent session").token > term,
           "the term after an expiry does not rise");
  }
};

template <void (Rules::*kCheck)()>
absl::Status Once(const BackendContractOptions& options, const std::string& rule) {
  Rules rules(options, rule);
  (rules.*kCheck)();
  return rules.result();
}

template <void (Rules::*kCheck)(const Subject&)>
absl::Status ForBoth(const BackendContractOptions& options, const std::string& rule) {
  Rules rules(options, rule);
  for (const ObjectKind kind : {ObjectKind::kLock, ObjectKind::kElection}) {
    const Subject subject{kind, options.prefix + rule};
    (rules.*kCheck)(subject);
    if (const absl::Status fault = rules.result(); !fault.ok()) {
      return {fault.code(),
              absl::StrCat(subject.is_lock() ? "lock: " : "election: ", fault.message())};
    }
  }
  return absl::OkStatus();
}

struct Rule {
  std::size_t number;
  absl::Status (*check)(const BackendContractOptions&, const std::string& rule);
  std::size_t needs = 0;  // a rule without which the check might never end
};

// The shutdown comes last, because it ends a store that lives in its backend.
constexpr Rule kRules[] = {{1, ForBoth<&Rules::Exclusion>},   {2, ForBoth<&Rules::Tokens>},
                           {3, ForBoth<&Rules::Waiting>},     {4, ForBoth<&Rules::EndsOfWaits>},
                           {5, ForBoth<&Rules::StaleTokens>}, {6, Once<&Rules::Close>},
                           {7, Once<&Rules::Expiry>},         {8, Once<&Rules::Renewal>},
                           {13, ForBoth<&Rules::Revisions>},  {9, Once<&Rules::Observers>, 13},
                           {10, Once<&Rules::Features>},      {11, ForBoth<&Rules::Order>},
                           {14, CheckRandomCommands},         {12, Once<&Rules::Shutdown>}};

}  // namespace
}  // namespace backend_contract

std::vector<RuleResult> CheckBackend(const BackendContractOptions& options) {
  std::vector<RuleResult> results(std::size(backend_contract::kRules));
  for (const auto& [number, check, needs] : backend_contract::kRules) {
    RuleResult& result = results[number - 1];
    result.rule = absl::StrCat("B", number);
    if (!options.connect || options.timeout <= absl::ZeroDuration()) {
      result.status = absl::InvalidArgumentError("give `connect`, and a timeout above 0");
    } else if (needs != 0 && !results[needs - 1].status.ok()) {
      result.status =
          absl::UnimplementedError(absl::StrCat("not checked while B", needs, " is broken"));
    } else {
      result.status = check(options, absl::StrCat("b", number));
    }
  }
  return results;
}

}  // namespace tenure::for_testing
