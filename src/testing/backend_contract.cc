#include "tenure/testing/backend_contract.h"

#include <mutex>
#include <optional>
#include <random>
#include <stop_token>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "client/waiting/blocking.h"
#include "tenure/coordinator.h"

namespace tenure::for_testing {
namespace {

// One rule's check, with two clients and a name of its own. The first fault is its result.
class BackendTrial {
 public:
  BackendTrial(const BackendContractOptions& options, const std::string& rule)
      : timeout_(options.timeout),
        name_(options.prefix + rule),
        one_(options.connect(), {.session = {.label = "one"}}),
        two_(options.connect(), {.session = {.label = "two"}}),
        features_(one_.backend()->features()) {}

  absl::Status result() const { return result_; }

  void Exclusion() {
    absl::StatusOr<LockGuard> held = Lock(one_);
    if (!Ok(held.status(), "the first Lock")) return;
    Code(two_.mutex(name_).TryLock().status(), absl::StatusCode::kAborted,
         "another client's TryLock");
    Code(one_.mutex(name_).TryLock().status(), absl::StatusCode::kAborted,
         "the holder's own TryLock");
    Ok(two_.election(name_).Campaign({.wait = timeout_}).status(), "an election of the same name");
    Ok(held->Unlock(timeout_), "Unlock");
    Ok(two_.mutex(name_).TryLock().status(), "TryLock after Unlock");
  }

  void Tokens() {
    Revision last = 0;
    for (int i = 0; i < 6; ++i) {
      const std::string name = features_.global_tokens && i % 3 == 2 ? name_ + "-other" : name_;
      const auto held = (i % 2 == 0 ? one_ : two_).mutex(name).Lock({.wait = timeout_});
      if (!Ok(held.status(), "Lock")) return;
      Expect(held->token() > std::exchange(last, held->token()), "a token does not rise");
      Expect(last < Revision{1} << 53, "a token is not below 2^53");
    }
  }

  void Waiting() {
    absl::StatusOr<LockGuard> held = Lock(one_);
    Raw waiter(*this, two_);
    if (!Ok(held.status(), "Lock")) return;
    waiter.Expect<LockQueued>(AcquireLock{name_, kWaitForever}, 1, "a wait for a held lock");
    const Revision token = held->token();
    Ok(held->Unlock(timeout_), "Unlock");
    const auto granted = waiter.Await<LockGrantedEvent>("the grant after a release");
    Expect(granted.acquire == 1 && granted.token > token,
           "the grant has the wrong sequence or token");
    waiter.Expect<LockGranted>(CancelWait{1}, 2, "a cancel after the grant");
  }

  void EndsOfWaits() {
    absl::StatusOr<LockGuard> held = Lock(one_);
    Raw waiter(*this, two_);
    if (!Ok(held.status(), "Lock")) return;
    waiter.Expect<LockQueued>(AcquireLock{name_, 1'000'000'000}, 1, "a wait of a second");
    waiter.Await<WaitEndedEvent>("the end of that wait");
    waiter.Expect<LockQueued>(AcquireLock{name_, kWaitForever}, 2, "a wait");
    waiter.Expect<WaitCancelled>(CancelWait{2}, 3, "its cancel");
    waiter.Expect<WaitCancelled>(CancelWait{4}, 5, "a cancel before its request");
    waiter.Expect<WaitCancelled>(AcquireLock{name_, kWaitForever}, 4, "that request");
    Ok(held->Unlock(timeout_), "Unlock");
    Ok(one_.mutex(name_).TryLock().status(), "TryLock after all waits have ended");
  }

  void StaleRelease() {
    Raw holder(*this, one_);
    const Revision first = holder.Expect<LockGranted>(AcquireLock{name_}, 1, "a try").token;
    holder.Expect<LockReleased>(ReleaseLock{name_, first}, 2, "its release");
    holder.Expect<LockGranted>(AcquireLock{name_}, 3, "the next try");
    const absl::StatusOr<Reply> stale = holder.Run(ReleaseLock{name_, first}, 4);
    Expect(stale.ok() && stale->code == ReplyCode::kNotHeld,
           "an earlier token's release is not refused");
    Code(two_.mutex(name_).TryLock().status(), absl::StatusCode::kAborted, "TryLock after that");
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
    Raw silent(*this, one_, absl::Seconds(1));
    const Instant start = one_.backend()->loop().Now();
    silent.Expect<SessionRenewed>(RenewSession{1}, 0, "a renewal");
    silent.Expect<LockGranted>(AcquireLock{name_}, 1, "a try");
    Ok(Lock(two_).status(), "Lock of a holder that does not renew");
    Expect(
        absl::Nanoseconds(one_.backend()->loop().Now().HolderElapsedNs(start)) >= silent.ttl * 0.98,
        "the lock passed on before the TTL was over");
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

  void Observing() {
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
    has(features_.members, one_.ListQuotas(timeout_).status(), "ListQuotas");
  }

  void Order() {
    if (!features_.fair_queues)
      return result_.Update(absl::UnimplementedError("it has no fair queues"));
    absl::StatusOr<LockGuard> held = Lock(one_);
    Raw first(*this, two_), second(*this, one_);
    if (!Ok(held.status(), "Lock")) return;
    first.Expect<LockQueued>(AcquireLock{name_, kWaitForever}, 1, "the first wait");
    second.Expect<LockQueued>(AcquireLock{name_, kWaitForever}, 1, "the second wait");
    Ok(held->Unlock(timeout_), "Unlock");
    first.Await<LockGrantedEvent>("the grant to the first waiter");
  }

  void Shutdown() {
    const absl::StatusOr<LockGuard> held = Lock(one_);
    const auto start = [&](auto done) {
      two_.mutex(name_).Lock({.wait = timeout_}, std::move(done));
      two_.backend()->Shutdown();
    };
    Code(client_internal::Block<absl::StatusOr<LockGuard>>(two_.backend()->loop(), start).status(),
         absl::StatusCode::kCancelled, "a wait at the shutdown");
    Code(two_.mutex(name_).Inspect(timeout_).status(), absl::StatusCode::kCancelled,
         "a call after it");
  }

 private:
  // A session that sends single commands, and renews nothing by itself.
  class Raw {
   public:
    Raw(BackendTrial& trial, const Coordinator& client, absl::Duration asked = absl::Seconds(30))
        : trial_(trial), backend_(client.backend()) {
      const auto opened = Expect<SessionOpened>(OpenSession{absl::ToInt64Nanoseconds(asked), "raw"},
                                                0, "OpenSession");
      session_ = opened.session;
      ttl = absl::Nanoseconds(opened.ttl_ns);
      backend_->Listen(session_, 0, events_);
    }
    ~Raw() {
      backend_->Unlisten(session_);
      Run(CloseSession{}, 0).IgnoreError();
    }

    absl::StatusOr<Reply> Run(Operation operation, Sequence sequence) {
      return client_internal::Block<absl::StatusOr<Reply>>(backend_->loop(), [&](auto done) {
        backend_->Call({.session = session_,
                        .key = events_->key(),
                        .sequence = sequence,
                        .operation = operation},
                       {.timeout = trial_.timeout_}, std::move(done));
      });
    }
    template <typename Result>
    Result Expect(Operation operation, Sequence sequence, const char* what) {
      const absl::StatusOr<Reply> reply = Run(std::move(operation), sequence);
      if (!trial_.Ok(reply.status(), what)) return {};
      const Result* const result = std::get_if<Result>(&reply->result);
      trial_.Expect(result != nullptr,
                    absl::StrCat(what, " gets the wrong answer ", reply->message));
      return result != nullptr ? *result : Result();
    }
    // Looks a hundred times a second, because the sink may run on any thread.
    template <typename Event>
    Event Await(const char* what) {
      Loop& loop = backend_->loop();
      for (const Instant until = loop.Now() + trial_.timeout_; !loop.Now().Reached(until);) {
        if (const std::optional<Event> event = events_->Find<Event>()) return *event;
        TimerHandle pause;
        client_internal::Block<absl::Status>(loop, [&](auto done) {
          pause = loop.At(loop.Now() + absl::Milliseconds(10),
                          [done = std::move(done)]() mutable { done(absl::OkStatus()); });
        }).IgnoreError();
      }
      trial_.Expect(false, absl::StrCat(what, " does not come"));
      return {};
    }

    absl::Duration ttl;

   private:
    class Events final : public EventSink {
     public:
      InstanceKey key() const override { return key_; }
      void OnEvent(SessionEvent event) override {
        const std::lock_guard lock(mutex_);
        bodies_.push_back(std::move(event.body));
      }
      template <typename Event>
      std::optional<Event> Find() {
        const std::lock_guard lock(mutex_);
        for (const EventBody& body : bodies_) {
          if (const Event* const event = std::get_if<Event>(&body)) return *event;
        }
        return std::nullopt;
      }

     private:
      const InstanceKey key_{std::random_device()(), std::random_device()()};
      std::mutex mutex_;
      std::vector<EventBody> bodies_;
    };

    BackendTrial& trial_;
    const std::shared_ptr<Backend> backend_;
    const std::shared_ptr<Events> events_ = std::make_shared<Events>();
    SessionId session_ = 0;
  };

  absl::StatusOr<LockGuard> Lock(const Coordinator& client) const {
    return client.mutex(name_).Lock({.wait = timeout_});
  }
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

  const absl::Duration timeout_;
  const std::string name_;
  Coordinator one_, two_;
  const BackendFeatures features_;
  absl::Status result_;
};

}  // namespace

std::vector<RuleResult> CheckBackend(const BackendContractOptions& options) {
  using Trial = BackendTrial;
  std::vector<RuleResult> results;
  for (const auto check : {&Trial::Exclusion, &Trial::Tokens, &Trial::Waiting, &Trial::EndsOfWaits,
                           &Trial::StaleRelease, &Trial::Close, &Trial::Expiry, &Trial::Renewal,
                           &Trial::Observing, &Trial::Features, &Trial::Order, &Trial::Shutdown}) {
    const std::string number = absl::StrCat(results.size() + 1);
    if (!options.connect || options.timeout <= absl::ZeroDuration()) {
      results.push_back(
          {"B" + number, absl::InvalidArgumentError("give `connect`, and a timeout above 0")});
      continue;
    }
    Trial trial(options, "b" + number);
    (trial.*check)();
    results.push_back({"B" + number, trial.result()});
  }
  return results;
}

}  // namespace tenure::for_testing
