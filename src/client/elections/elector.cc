// Elector. Its first thread campaigns with Election::Run. Its second thread observes the election,
// and calls `on_leader`.
#include "tenure/elector.h"

#include <algorithm>
#include <atomic>
#include <stop_token>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/threads/scoped_lock.h"
#include "base/threads/user_threads.h"
#include "client/core/coordinator_core.h"
#include "client/core/error_log.h"
#include "client/core/handle_core.h"
#include "client/elections/lead_state.h"
#include "client/elections/leader_term.h"
#include "client/elections/leader_view.h"
#include "client/session/session_group.h"
#include "client/waiting/blocking.h"
#include "client/waiting/stop_hook.h"
#include "client/waiting/user_code.h"
#include "client/waiting/worker.h"
#include "tenure/errors.h"

namespace tenure {

// The state of an Elector. The Elector's threads share ownership of this object, because they may
// outlive the Elector.
class Elector::Core : public std::enable_shared_from_this<Core> {
 public:
  Core(Coordinator coordinator, TextArg name, ElectorOptions options,
       absl::AnyInvocable<void(Leadership&)> lead)
      : coordinator_(std::move(coordinator)),
        election_(coordinator_.election(name)),
        options_(std::move(options)),
        lead_(std::move(lead)),
        worker_(options_.on_error ? options_.on_error
                                  : client_internal::ErrorLogOf(coordinator_, "election", name)) {}

  void Start() {
    absl::Status status = Refusal();
    if (status.ok()) status = client_internal::MayBlock(loop());
    if (IsMisplacedCall(status) && !worker_.has_recipient())
      sessions()->WarnOfMisplacedCall("an elector's start", status.message());
    if (status.ok()) status = ApplyOptions();
    if (status.ok()) inbox_ = std::make_shared<Inbox>(loop());
    if (status.ok()) OpenGauge();
    if (status.ok()) status = StartThread(&Core::Observe);
    if (status.ok()) status = StartThread(&Core::Campaign);
    if (!status.ok()) worker_.Fail(status);
  }

  void End() {
    stopped_ = true;
    worker_.Stop(absl::CancelledError("this Elector was stopped"),
                 [this] { election_ = {}; });  // closes the session for ElectorOptions::ttl
  }

  // Returns an error if the coordinator handle is empty, or in a forked child. In both cases the
  // Elector has no threads, and in a child mutex_ may stay locked for ever.
  absl::Status Refusal() const { return client_internal::HandleRefusal(sessions()); }
  const client_internal::SessionGroup* sessions() const {
    return client_internal::SessionsOf(coordinator_).get();
  }

  const std::string& name() const { return election_.name(); }
  Revision term() const {
    const ScopedLock lock(mutex_);
    // Inside `on_leader`, the Elector counts as leading only in the call that reports its own term.
    // So a callback that starts work if IsLeader() starts it once.
    if (telling_ == this && (!told_.has_value() || told_->term != view_.own_term())) return 0;
    return leadership_ != nullptr && leadership_->Valid() ? leadership_->term() : 0;
  }
  absl::Duration remaining() const {
    const ScopedLock lock(mutex_);
    return leadership_ == nullptr ? absl::ZeroDuration() : leadership_->remaining();
  }
  absl::Status Extend(absl::Duration at_least) const {
    const ScopedLock lock(mutex_);
    if (leadership_ != nullptr) return leadership_->Extend(at_least);
    return WithOwnershipLost(absl::FailedPreconditionError("this Elector does not lead"));
  }
  std::optional<ElectedLeader> leader() const {
    const ScopedLock lock(mutex_);
    return view_.Leader(/*leads=*/leadership_ != nullptr && leadership_->Valid());
  }
  std::optional<ElectedLeader> leader_for_caller() const {
    return telling_ == this ? told_ : leader();
  }
  absl::Status status() const { return worker_.status(); }

  void StepDown(absl::Duration stay_out) {
    ScopedLock lock(mutex_);
    stay_out_ = stay_out;
    std::stop_source round = std::exchange(round_, std::stop_source());
    lock.unlock();
    round.request_stop();
  }

 private:
  static constexpr absl::Duration kPauseAfterRefusal = absl::Seconds(5);
  static constexpr absl::Duration kResignTimeout = absl::Seconds(2);

  // The events for which the observing thread waits. Callbacks on the Loop hold a reference to the
  // Inbox, and never to the Core.
  struct Inbox {
    explicit Inbox(Loop& loop) : monitor(loop) {}
    void Wake() {
      monitor.Change([this] { woken = true; });
    }

    Monitor monitor;
    bool woken = false;
    std::optional<absl::StatusOr<News>> news;
  };

  Loop& loop() const { return coordinator_.backend()->loop(); }

  absl::Status ApplyOptions() {
    if (lead_ != nullptr && (options_.on_start || options_.on_stop))
      return absl::InvalidArgumentError("give an Elector either `lead`, or on_start and on_stop");
    if (options_.hold_limit != absl::InfiniteDuration() && lead_ == nullptr && !options_.on_stop) {
      return absl::InvalidArgumentError(
          "a hold_limit needs `lead` or on_stop, whose return shows that the work no longer hangs");
    }
    if (options_.ttl != absl::ZeroDuration())
      election_ = Election(client_internal::LeaderTerm::HandleOf(election_)->WithTtl(options_.ttl));
    return absl::OkStatus();
  }

  void OpenGauge() {
    if (const auto& metrics = client_internal::CoreOf(coordinator_)->metrics())
      leading_ = metrics->OpenLeading(election_.name());
  }

  absl::Status StartThread(void (Core::*main)()) {
    return worker_.StartThread(loop(), [self = shared_from_this(), main] { ((*self).*main)(); });
  }

  void Campaign() {
    // A stopped Elector has no series, so that an alert counts only the candidates that run.
    const absl::Cleanup close_gauge = [this] { leading_ = nullptr; };
    while (!worker_.is_ending()) {
      ScopedLock lock(mutex_);
      const absl::Duration stay_out = std::exchange(stay_out_, absl::ZeroDuration());
      const client_internal::EitherStop round(round_.get_token(), worker_.ending());
      lock.unlock();
      Sleep(std::max(stay_out, PauseAfterTerm()), round.token());
      const absl::Status ended = election_.RunTerms(
          {.value = options_.value,
           .priority = options_.priority,
           .cancel = round.token(),
           .drain_timeout = options_.drain_timeout,
           .restart_delay = options_.restart_delay,
           .on_error = [this](const absl::Status& error) { worker_.Report(error); },
           .hold_limit = options_.hold_limit},
          [this](Leadership& leadership) { Lead(leadership); },
          /*has_work=*/lead_ != nullptr || options_.on_start || options_.on_stop);
      if (absl::IsCancelled(ended) || absl::IsInvalidArgument(ended)) return worker_.Fail(ended);
      worker_.Report(ended);
      if (!ended.ok()) Sleep(kPauseAfterRefusal, round.token());
    }
  }

  // Returns how much of restart_delay is left, counted from the start of the last term.
  // Election::Run enforces that delay itself, but each StepDown begins a new Run.
  absl::Duration PauseAfterTerm() const {
    if (!term_began_.has_value()) return absl::ZeroDuration();
    return options_.restart_delay - loop().Now().HolderElapsed(*term_began_);
  }

  void Sleep(absl::Duration duration, const std::stop_token& stop) const {
    const client_internal::EitherStop either(stop,
                                             client_internal::SessionsOf(coordinator_)->ending());
    SleepUnlessStopped(loop(), duration, either.token());
  }

  void Lead(Leadership& leadership) {
    term_began_ = loop().Now();
    if (!leadership.stop().stop_requested()) {
      SetLeadership(&leadership);
      if (leading_ != nullptr) leading_->OnTermBegan(leadership.term());
      // A loss clears the gauge at once, because both of the Elector's threads may be blocked.
      const auto on_ended = [inbox = inbox_, leading = leading_, term = leadership.term()] {
        if (leading != nullptr) leading->OnTermEnded(term);
        inbox->Wake();
      };
      const client_internal::StopHook on_lost(leadership.lost(), on_ended);
      client_internal::LeaderTerm::StateOf(leadership).Watch(Waker());
      worker_.Report(client_internal::RunCatching("the leader's function", [&] {
        if (options_.on_start) options_.on_start(leadership);
        lead_ == nullptr ? void(leadership.AwaitStop()) : lead_(leadership);
      }));
      if (options_.on_stop) {
        client_internal::LeaderTerm::StateOf(leadership).Stop();  // `on_start` may have thrown
        worker_.Report(client_internal::RunCatching("on_stop", options_.on_stop));
      }
      SetLeadership(nullptr);
      on_ended();
    }
    // Resign here, and wait for the answer. Run would resign in the background, but the process may
    // be about to exit.
    const absl::Status resigned = leadership.Resign(kResignTimeout);
    if (KindOf(resigned) != ErrorKind::kRefused) worker_.Report(resigned);
  }

  void SetLeadership(const Leadership* leadership) {
    {
      const ScopedLock lock(mutex_);
      leadership_ = leadership;
      if (leadership != nullptr) view_.OnWon(client_internal::LeaderTerm::Describe(*leadership));
    }
    inbox_->Wake();
  }

  absl::AnyInvocable<void()> Waker() const {
    return [inbox = inbox_] { inbox->Wake(); };
  }

  void Observe() {
    if (options_.on_leader) telling_ = this;
    Observer observer = election_.Observe();
    const client_internal::StopHook on_ending(worker_.ending(), Waker());
    absl::StatusCode last = absl::StatusCode::kOk;
    bool asks = false;
    Instant ask_at = loop().Now();
    client_internal::StopHook on_win;
    TimerHandle pause;
    // After a shutdown, `on_leader` still gets the end of this Elector's term.
    while (!worker_.is_ending() || asks || (!stopped_ && ToldOwnTerm())) {
      if (!worker_.is_ending() && loop().Now().Reached(ask_at) && !std::exchange(asks, true)) {
        observer.Next(absl::InfiniteDuration(), worker_.ending(),
                      [inbox = inbox_](absl::StatusOr<News> answer) {
                        inbox->monitor.Change([&] { inbox->news = std::move(answer); });
                      });
      }
      std::optional<absl::StatusOr<News>> news;
      const bool alive = inbox_->monitor.Await([&] {
        news = std::exchange(inbox_->news, std::nullopt);
        return std::exchange(inbox_->woken, false) || news.has_value();
      });
      if (!alive) return worker_.Fail(absl::CancelledError("this process was killed"));
      if (news.has_value()) {
        asks = false;
        OnNews(*news,
               /*repeats=*/std::exchange(last, news->status().code()) == news->status().code());
        if (!news->ok()) pause = loop().At(ask_at = loop().Now() + absl::Seconds(1), Waker());
      }
      on_win = {CheckLocalWins(), Waker()};
      TellLeader();
    }
  }

  void OnNews(const absl::StatusOr<News>& news, bool repeats) {
    if (news.ok()) {
      const LockHolder& holder = news->holder;
      const bool own = holder.value == options_.value &&
                       client_internal::SessionsOf(coordinator_)->Has(holder.session);
      const ScopedLock lock(mutex_);
      view_.OnHeard(client_internal::LeaderOf(holder), own, news->gap);
    } else if (absl::IsCancelled(news.status())) {
      // The observer's wait is cancelled if the coordinator's member has stopped. End the Elector
      // then, because nothing else would wake its campaigning thread from a pause.
      if (!worker_.is_ending()) worker_.Fail(news.status());
    } else if (absl::IsResourceExhausted(news.status()) && !repeats) {
      worker_.Report(news.status());  // the campaign gets and reports all other errors
    }
  }

  // Checks whether another Election handle of the same coordinator has won the observed term. While
  // the winner is unknown, returns a token that fires when the check should be repeated.
  std::stop_token CheckLocalWins() {
    const client_internal::LocalWins& wins = client_internal::SessionsOf(coordinator_)->wins();
    const std::stop_token next = wins.next();
    const client_internal::LocalWins::Win win = wins.LatestOf(election_.name());
    const bool own = win.handle.lock().get() == client_internal::LeaderTerm::HandleOf(election_);
    const ScopedLock lock(mutex_);
    if (!own) view_.OnWonByAnotherHandle(win.term);
    return view_.is_in_doubt() ? next : std::stop_token();
  }

  bool ToldOwnTerm() const {
    const ScopedLock lock(mutex_);
    return told_.has_value() && view_.own_term() != 0 && told_->term == view_.own_term();
  }

  void TellLeader() {
    while (options_.on_leader && !stopped_) {
      std::optional<ElectedLeader> next = leader();
      if (next.has_value() && told_.has_value() && next->term != told_->term) next.reset();
      if (std::exchange(told_, next) == next) return;
      worker_.Report(client_internal::RunCatching("on_leader", [&] { options_.on_leader(next); }));
    }
  }

  static inline thread_local const Core* telling_ = nullptr;  // whose `on_leader` this thread calls

  const Coordinator coordinator_;
  Election election_;
  const ElectorOptions options_;
  absl::AnyInvocable<void(Leadership&)> lead_;
  client_internal::Worker worker_;
  std::optional<Instant> term_began_;  // only the campaigning thread uses it
  std::optional<ElectedLeader> told_;  // what `on_leader` got last; only its thread uses it
  std::shared_ptr<Inbox> inbox_;
  // Null without CoordinatorOptions::metrics. Only the campaigning thread uses it.
  std::shared_ptr<client_internal::LeadingGauge> leading_;
  std::atomic<bool> stopped_ = false;

  mutable AnnotatedMutex mutex_;
  const Leadership* leadership_ ABSL_GUARDED_BY(mutex_) = nullptr;
  client_internal::LeaderView view_ ABSL_GUARDED_BY(mutex_);
  std::stop_source round_ ABSL_GUARDED_BY(mutex_);  // stopped and replaced by StepDown
  absl::Duration stay_out_ ABSL_GUARDED_BY(mutex_);
};

Elector::Elector(Coordinator coordinator, TextArg name, ElectorOptions options,
                 absl::AnyInvocable<void(Leadership&)> lead)
    : core_(std::make_shared<Core>(std::move(coordinator), name, std::move(options),
                                   std::move(lead))) {
  core_->Start();
}

Elector::~Elector() {
  if (core_->Refusal().ok()) Stop();
}

// Uses a copy of core_, because one of the user's functions may destroy the Elector during the
// call.
void Elector::Stop() {
  if (!LogIfUnusable(core_->sessions(), "an elector's stop")) std::shared_ptr(core_)->End();
}

absl::Duration Elector::remaining() const {
  return IsLeader() ? core_->remaining() : absl::ZeroDuration();
}

absl::Status Elector::Extend(DurationArg at_least) const {
  const absl::Status refusal = core_->Refusal();
  return refusal.ok() ? core_->Extend(at_least) : refusal;
}

Revision Elector::term() const { return core_->Refusal().ok() ? core_->term() : 0; }

Hold Elector::hold() const { return {ObjectKind::kElection, core_->name(), term()}; }

std::optional<ElectedLeader> Elector::leader() const {
  return core_->Refusal().ok() ? core_->leader_for_caller() : std::nullopt;
}

void Elector::StepDown(DurationArg stay_out) {
  if (!LogIfUnusable(core_->sessions(), "an elector's step down")) core_->StepDown(stay_out);
}

absl::Status Elector::status() const {
  const absl::Status refusal = core_->Refusal();
  return refusal.ok() ? core_->status() : refusal;
}

}  // namespace tenure
