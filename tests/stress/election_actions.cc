// Actions of election.h and observer.h.
#include <atomic>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "tenure/elector.h"
#include "tests/stress/action.h"
#include "tests/stress/ask.h"

namespace tenure::stress {
namespace {

constexpr Codes kResignCodes = kHolderCodes | kEmptyCode | Codes{Code::kNotFound};

Election ElectionOf(Actor& actor, const std::string& name) {
  return actor.From([&](const auto& from) { return from.election(name); });
}
Election AnyElection(Actor& actor) { return ElectionOf(actor, actor.Name("election", 2)); }

CampaignOptions AnyCampaignOptions(Actor& actor) {
  const auto [wait, cancel] = actor.Wait();
  return {.value = "here",
          .wait = wait,
          .priority = actor.OneOf({0U, 1U}),
          .cancel = cancel,
          .restart_delay = actor.Within(2)};
}

std::shared_ptr<Held<Leadership>> Lead(Actor& actor, Leadership leadership,
                                       const std::string& name) {
  auto held = actor.Hold(std::move(leadership), name);
  actor.Follow(held, {.name = name});

  return held;
}

void CampaignIn(Actor& actor, Election election, const CampaignOptions& options) {
  Ask(
      actor, kLockCodes,
      [&](auto... done) { return election.Campaign(options, std::move(done)...); },
      [name = election.name()](Actor& after, absl::StatusOr<Leadership>& won) {
        if (won.ok()) after.Shelve(after.round().leads, Lead(after, *std::move(won), name));
      },
      [&] { return co::Campaign(election, options); });
}

void Campaign(Actor& actor) { CampaignIn(actor, AnyElection(actor), AnyCampaignOptions(actor)); }

void RunBlocking(Actor& actor) {
  Election election = AnyElection(actor);
  CampaignOptions options = AnyCampaignOptions(actor);
  options.cancel = actor.Cancel();
  Calls::Call call(actor.round().stage.calls, "the end of " + actor.name(), actor.Detail(),
                   kLockCodes);
  try {
    call.Answer(election.Run(options, [&](Leadership& lead) {
      actor.round().holders.Granted({election.name(), lead.term(), [&] { return lead.Valid(); }});
      actor.Succeeded();
      if (actor.OneIn(4)) throw std::runtime_error("thrown by lead");
    }));
  } catch (const std::runtime_error&) {
    call.Answer(absl::OkStatus());
  }
}

void RunWithCallbacks(Actor& actor) {
  Election election = AnyElection(actor);
  CampaignOptions options = AnyCampaignOptions(actor);
  options.cancel = actor.Cancel();
  const bool throws = actor.OneIn(5);
  const auto over = std::make_shared<std::atomic<bool>>(false);
  Actor end = actor.Fork("the end of " + actor.name());
  election.Run(
      options,
      [name = election.name(), after = actor.ForCallback(), throws, over](
          Leadership leadership, Election::Again again) mutable {
        after.Expect(!*over, "Run calls lead after done");
        after.Succeeded();
        struct Term {
          Election::Again again;
          std::shared_ptr<Held<Leadership>> held;
        };
        const auto term = std::make_shared<Term>();
        term->again = std::move(again);
        term->held = Lead(after, std::move(leadership), name);
        after.round().leads.Put(term->held);
        if (throws && after.OneIn(2)) throw std::runtime_error("thrown by lead");
        after.Later([term, calls = after.OneIn(2)] {
          term->held = nullptr;
          if (calls) std::move(term->again)();
        });
        if (throws) throw std::runtime_error("thrown by lead");
      },
      Answer<absl::Status>(end, throws ? kLockCodes | Codes{Code::kUnknown} : kLockCodes,
                           [over](Actor& /*after*/, absl::Status& /*status*/) { *over = true; }));
}

void RunElector(Actor& actor) {
  const std::string name = actor.Name("election", 2);
  std::atomic<bool> over = false;
  Actor leading = actor.Fork(actor.name());
  Calls::Call call(actor.round().stage.calls, "the end of " + actor.name(), actor.Detail(), {});
  {
    Elector elector(
        actor.client().coordinator, name,
        {.value = "here",
         .drain_timeout = actor.OneOf({absl::ZeroDuration(), absl::Seconds(10)}),
         .restart_delay = actor.Within(2),
         .on_leader =
             [&, last = Revision{0}](const std::optional<ElectedLeader>& leader) mutable {
               actor.Expect(!over, "on_leader runs after the destructor");
               if (leader.has_value())
                 actor.Expect(leader->term >= std::exchange(last, leader->term), "terms fall");
             },
         .on_error =
             [&](const absl::Status&) {
               actor.Expect(!over, "on_error runs after the destructor");
             }},
        [&](Leadership& lead) {
          const Claim claim{name, lead.term(), [&] { return lead.Valid(); }};
          leading.round().holders.Granted(claim);
          leading.Succeeded();
          if (leading.OneIn(8)) throw std::runtime_error("thrown by lead");
          lead.AwaitStop(leading.Within(16));
          leading.round().holders.Check(claim);
        });
    for (int i = 0; i < 3; ++i) {
      absl::SleepFor(actor.Within(8));  // sleep: picks a random moment, and awaits nothing
      if (elector.IsLeader() || actor.OneIn(3)) elector.StepDown(actor.Within(2));
    }
  }
  over = true;
  call.Answer(absl::OkStatus());
}

void Proclaim(Actor& actor) {
  const auto held = actor.Pick(actor.round().leads);
  if (held == nullptr) return;
  const absl::Duration timeout = actor.Timeout();
  Ask(actor, kResignCodes | Codes{Code::kUnavailable},
      [&](auto... done) { return held->handle.Proclaim("there", timeout, std::move(done)...); });
  const std::string value = held->handle.value();
  actor.Expect(value.empty() || value == "here" || value == "there", "a value that nobody set");
}

void Resign(Actor& actor) {
  const auto held = actor.Pick(actor.round().leads);
  if (held == nullptr) return;
  const absl::Duration timeout = actor.Timeout();
  Ask(actor, kResignCodes,
      [&](auto... done) { return held->handle.Resign(timeout, std::move(done)...); });
  actor.Expect(!held->handle.Valid() && !held->handle.status().ok(), "Valid() after Resign");
}

void Describe(Actor& actor, Election election, Then<absl::StatusOr<ElectionDescription>> then) {
  const absl::Duration timeout = actor.Timeout();
  Ask(
      actor, kRequestCodes,
      [&](auto... done) { return election.Describe(timeout, std::move(done)...); },
      std::move(then));
}

void HandOverTo(Actor& actor, Leadership& leadership, const Candidate& candidate) {
  const absl::Duration timeout = actor.Timeout();
  Ask(actor, kResignCodes | Codes{Code::kFailedPrecondition},
      [&](auto... done) { return leadership.HandOver(candidate, timeout, std::move(done)...); });
}

void HandOver(Actor& actor) {
  const auto held = actor.Pick(actor.round().leads);
  // Skips a leadership whose name has another prefix, because it belongs to another backend.
  if (held == nullptr || !held->name.starts_with(actor.Name(""))) return;
  Actor candidate = actor.Fork("Election::Campaign").ForCallback();
  CampaignIn(candidate, ElectionOf(actor, held->name), {.value = "here", .wait = absl::Seconds(1)});
  Actor asking = actor.Fork("Election::Describe");
  const bool blocks = asking.form() == Form::kBlocking;
  Describe(asking, ElectionOf(actor, held->name),
           [held, handing = blocks ? actor.Fork(actor.name()) : actor.ForCallback()](
               Actor& /*after*/, absl::StatusOr<ElectionDescription>& election) mutable {
             if (!election.ok() || election->candidates.empty()) return;
             HandOverTo(handing, held->handle, election->candidates.back());
           });
}

void BreakLeadership(Actor& actor) {
  const auto held = actor.Pick(actor.round().leads);
  if (held == nullptr) return;
  Coordinator coordinator = actor.client().coordinator;
  const absl::Duration timeout = actor.Timeout();
  actor.round().holders.Excuse(held->token);
  Ask(actor, kRequestCodes | Codes{Code::kNotFound}, [&](auto... done) {
    return coordinator.BreakLeadership(held->name, held->token, "stress", timeout,
                                       std::move(done)...);
  });
}

// Calls Observer::Next, and mostly again after the answer. The observer may be destroyed meanwhile.
void Next(Actor& actor, const std::shared_ptr<Observer>& observer) {
  const WaitLimits limits = actor.Wait();
  Ask(
      actor, kLockCodes,
      [&](auto... done) { return observer->Next(limits.wait, limits.cancel, std::move(done)...); },
      [weak = std::weak_ptr(observer), before = observer->revision()](Actor& after,
                                                                      absl::StatusOr<News>& news) {
        if (!news.ok()) return;
        after.Expect(news->initial || news->gap || news->change.revision > before,
                     "an observer reports a change twice or out of order");
        if (const auto alive = weak.lock(); alive != nullptr && !after.OneIn(8)) Next(after, alive);
      },
      [&] { return co::Next(*observer, limits.wait, limits.cancel); });
}

void Observe(Actor& actor) {
  const Revision after = actor.OneIn(4) ? 1 : 0;
  auto observer = std::make_shared<Observer>(actor.From([&](const auto& from) {
    if (actor.OneIn(2)) return from.election(actor.Name("election", 2)).Observe(after);
    if (actor.OneIn(2)) return from.mutex(actor.Name("lock", 2)).Observe(after);
    return from.semaphore(actor.Name("semaphore", 2), 1).Observe(after);
  }));
  Next(actor, observer);
  actor.Keep(std::move(observer));
}

}  // namespace

std::vector<Action> ElectionActions() {
  return {
      {"Election::Campaign", 10, Campaign},
      {"Election::Run, blocking", 3, RunBlocking, /*blocks=*/true},
      {"Election::Run, with callbacks", 3, RunWithCallbacks},
      {"Elector", 2, RunElector, /*blocks=*/true},
      {"Election::Describe", 1, [](Actor& actor) { Describe(actor, AnyElection(actor), {}); }},
      {"Leadership::Proclaim", 4, Proclaim},
      {"Leadership::Resign", 4, Resign},
      {"Leadership::HandOver", 8, HandOver},
      {"Coordinator::BreakLeadership", 3, BreakLeadership},
      {"Observer::Next", 5, Observe},
  };
}

}  // namespace tenure::stress
