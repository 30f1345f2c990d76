// Actions of coordinator.h and session.h.
#include <memory>
#include <stdexcept>
#include <utility>
#include <vector>

#include "tests/stress/action.h"
#include "tests/stress/ask.h"

namespace tenure::stress {
namespace {

constexpr Codes kCloseCodes = kUnconfirmedCodes | Codes{Code::kNotFound, Code::kCancelled};

void Reconnect(Actor& actor) {
  actor.round().Replace(actor, nullptr, actor.round().NewClient(actor));
  actor.Succeeded();
}

// Adds a watcher to `session`. The round fails if the watcher is never destroyed. The watcher keeps
// the handle `owned`, which may be empty or its own session.
void Watch(Actor& actor, Session session, const Session& owned) {
  Actor after = actor.ForCallback();
  after.set_client(nullptr);
  const auto span = std::make_shared<Calls::Span>(actor.round().stage.calls, "a session's watcher");
  session.Watch([after, span, owned, over = false](SessionState state) mutable {
    after.Expect(!over, "a watcher is called after the final state");
    over = state == SessionState::kExpired || state == SessionState::kClosed;
    after.round().stage.verdict.Succeeded("Session::Watch");
    after.Interfere();
  });
}

// Opens a session on a short-lived client's coordinator, and passes a client with it to `use`.
void OpenSession(Actor& actor, std::function<void(Actor&, std::shared_ptr<const Client>)> use) {
  const std::shared_ptr<const Client> base = actor.round().ShortLivedClient(actor);
  if (base == nullptr) return;
  actor.set_client(base);
  SessionOptions options{.ttl = absl::Seconds(1), .label = base->label};
  if (actor.OneIn(4)) options.open_timeout = actor.Timeout();
  if (actor.OneIn(4)) options.cancel = actor.Cancel();
  Coordinator coordinator = base->coordinator;
  Ask(
      actor,
      {Code::kUnavailable, Code::kCancelled, Code::kInvalidArgument, Code::kResourceExhausted},
      [&](auto... done) { return coordinator.OpenSession(options, std::move(done)...); },
      [weak = std::weak_ptr(base), use = std::move(use)](Actor& after,
                                                         absl::StatusOr<Session>& session) {
        const std::shared_ptr<const Client> alive = weak.lock();
        if (!session.ok() || alive == nullptr) return;
        auto client = std::make_shared<Client>(*alive);
        client->session = *session;
        after.OnLost(session->lost(), [its = std::weak_ptr(client)] {
          const auto lost = its.lock();
          return lost != nullptr && lost->session.Valid();
        });
        use(after, std::move(client));
      },
      [&] { return co::OpenSession(coordinator, options); });
}

// Opens a session, and replaces a random short-lived client with one that uses it. That may destroy
// the old client inside a callback.
void OpenAndUseSession(Actor& actor) {
  OpenSession(actor, [](Actor& after, std::shared_ptr<const Client> client) {
    after.round().Replace(after, nullptr, std::move(client));
  });
}

void OpenAndWatchSession(Actor& actor) {
  Actor opening = actor.Fork("Coordinator::OpenSession");
  OpenSession(opening, [](Actor& after, std::shared_ptr<const Client> client) {
    Session session = client->session;
    Watch(after, session, session);
    Actor closing = after.Fork("Session::Close");
    closing.set_client(nullptr);
    after.Later([closing, session]() mutable {
      session.Close(absl::Seconds(5), Answer<absl::Status>(closing, kCloseCodes, {}));
    });
    after.round().Replace(after, nullptr, std::move(client));
  });
}

void Close(Actor& actor) {
  Session session = actor.client().session;
  if (session.id() == 0) return;
  if (actor.OneIn(2)) Watch(actor, session, Session());
  const absl::Duration timeout = actor.Timeout();
  Ask(actor, kCloseCodes, [&](auto... done) { return session.Close(timeout, std::move(done)...); });
  actor.Expect(
      !session.Valid() && !session.status().ok() && session.remaining() == absl::ZeroDuration(),
      "Valid() after Close");
  // Replaces the client with one that uses the coordinator's implicit session.
  auto rest = std::make_shared<Client>(actor.client());
  rest->session = Session();
  actor.round().Replace(actor, &actor.client(), std::move(rest));
}

void Shutdown(Actor& actor) {
  Round& round = actor.round();
  const std::shared_ptr<const Client> client = round.ShortLivedClient(actor);
  actor.set_client(client);
  Coordinator coordinator = client->coordinator;
  const absl::Duration limit = actor.Timeout();
  Calls::Call call(round.stage.calls, actor.name(), actor.Detail(), kUnconfirmedCodes);
  absl::Status status;
  try {
    status = coordinator.Shutdown(limit, [&] {
      for (std::uint64_t i = actor.Below(4); i > 0; --i) round.agenda.RunNext();
      if (actor.OneIn(2)) round.Replace(actor, client.get(), round.NewClient(actor));
      if (actor.OneIn(10)) throw std::runtime_error("thrown by finish");
    });
  } catch (const std::runtime_error&) {
    status = coordinator.Shutdown(limit);
  }
  call.Answer(status);
  if (status.ok()) {
    round.CheckShutDown(client->own_names.empty() ? round.stage.target.inspector()
                                                  : Coordinator(coordinator.backend()),
                        client->label);
  }
  round.Replace(actor, client.get(), round.NewClient(actor));
}

// Calls `call(coordinator, timeout, done...)`.
template <typename Call>
void AskCoordinator(Actor& actor, Call call) {
  Coordinator coordinator = actor.client().coordinator;
  const absl::Duration timeout = actor.Timeout();
  Ask(actor, kRequestCodes,
      [&](auto... done) { return call(coordinator, timeout, std::move(done)...); });
}

void Status(Actor& actor) {
  AskCoordinator(actor, [](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.Status(timeout, std::move(done)...);
  });
}

void ListLocks(Actor& actor) {
  AskCoordinator(actor, [](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.ListLocks("", 5, timeout, std::move(done)...);
  });
}

void ListElections(Actor& actor) {
  AskCoordinator(actor, [](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.ListElections("", 5, timeout, std::move(done)...);
  });
}

void ListSessions(Actor& actor) {
  AskCoordinator(actor, [](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.ListSessions(0, 5, timeout, std::move(done)...);
  });
}

void SetQuota(Actor& actor) {
  const Quota quota{.of_names = true, .whose = "unused/", .locks = actor.Below(2)};
  AskCoordinator(actor, [&](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.SetQuota(quota, timeout, std::move(done)...);
  });
}

// Both values are far above what a round uses, so no other action is refused.
void SetLimits(Actor& actor) {
  const ClusterLimits limits{.elections = 100'000 + actor.Below(2)};
  AskCoordinator(actor, [&](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.SetLimits(limits, timeout, std::move(done)...);
  });
}

void ReadHistory(Actor& actor) {
  const HistoryQuery query{.newest_first = actor.Below(2) == 0, .limit = 20};
  AskCoordinator(actor, [&](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.ReadHistory(query, timeout, std::move(done)...);
  });
}

void SetHistory(Actor& actor) {
  const HistorySettings settings{.prefixes = std::vector<std::string>(actor.Below(2)),
                                 .bytes_max = 256 << 10};
  AskCoordinator(actor, [&](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.SetHistory(settings, timeout, std::move(done)...);
  });
}

void ChangeHistory(Actor& actor) {
  const HistoryChange change{.record = std::vector<std::string>(actor.Below(2)),
                             .stop_recording = std::vector<std::string>(actor.Below(2))};
  AskCoordinator(actor, [&](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.ChangeHistory(change, timeout, std::move(done)...);
  });
}

void CheckReady(Actor& actor) {
  AskCoordinator(actor, [](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.CheckReady(timeout, std::move(done)...);
  });
}

void InitCluster(Actor& actor) {
  AskCoordinator(actor, [](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.InitCluster(timeout, std::move(done)...);
  });
}

void ListQuotas(Actor& actor) {
  AskCoordinator(actor, [](Coordinator& coordinator, absl::Duration timeout, auto... done) {
    return coordinator.ListQuotas(timeout, std::move(done)...);
  });
}

}  // namespace

std::vector<Action> CoordinatorActions() {
  return {
      {"a coordinator replaced", 2, Reconnect, /*blocks=*/true},
      {"Coordinator::OpenSession", 3, OpenAndUseSession},
      {"Session::Watch", 1, OpenAndWatchSession},
      {"Session::Close", 3, Close},
      {"Coordinator::Shutdown", 2, Shutdown, /*blocks=*/true},
      {"Coordinator::Status", 1, Status},
      {"Coordinator::ListLocks", 1, ListLocks},
      {"Coordinator::ListElections", 1, ListElections},
      {"Coordinator::ListSessions", 1, ListSessions},
      {"Coordinator::CheckReady", 1, CheckReady},
  };
}

std::vector<Action> NativeActions() {
  return {
      {"Coordinator::SetLimits", 1, SetLimits},
      {"Coordinator::ReadHistory", 1, ReadHistory},
      {"Coordinator::SetHistory", 1, SetHistory},
      {"Coordinator::ChangeHistory", 1, ChangeHistory},
      {"Coordinator::InitCluster", 1, InitCluster},
  };
}

std::vector<Action> ClusterActions() {
  return {
      {"Coordinator::SetQuota", 1, SetQuota},
      {"Coordinator::ListQuotas", 1, ListQuotas},
  };
}

}  // namespace tenure::stress
