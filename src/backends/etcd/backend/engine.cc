#include "backends/etcd/backend/engine.h"

#include <map>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "backends/etcd/backend/call.h"
#include "backends/etcd/backend/etcd_backend.h"
#include "backends/etcd/backend/feeds.h"
#include "backends/etcd/backend/mirrors.h"
#include "backends/etcd/backend/other_session.h"
#include "backends/etcd/backend/reader.h"
#include "backends/etcd/backend/retention_clock.h"
#include "backends/etcd/backend/session_opener.h"
#include "backends/etcd/backend/session_runner.h"
#include "backends/etcd/backend/sweeper.h"
#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/rpc/tasks.h"
#include "backends/etcd/rules/checks.h"
#include "base/threads/require_thread.h"

namespace tenure::etcd {
namespace {

// Renewals and releases have no limit, because each belongs to a session or a grant.
constexpr std::size_t kCallsMax = 100'000;

}  // namespace

struct Engine::Parts {
  struct OwnSession {
    InstanceKey key;
    std::unique_ptr<SessionRunner> runner;
  };

  Parts(Loop& loop, BackendOptions options) : context(loop, std::move(options)) {
    tasks.Spawn(DropEndedSessions());
  }

  void Start(std::unique_ptr<Call> call) {
    const Command& command = call->command();
    const absl::Status valid = CheckOperation(command.operation);
    if (absl::IsInvalidArgument(valid))
      return call->Answer(Refusal(ReplyCode::kInvalid, valid.message()));
    if (!valid.ok()) return call->Answer(valid);
    if (calls.size() > kCallsMax && !IsReserved(command.operation)) {
      return call->Answer(absl::ResourceExhaustedError(absl::StrCat(
          kCallsMax, " calls are waiting for etcd; try again when some are answered")));
    }
    const auto own = sessions.find(command.session);
    if (own == sessions.end() || !IsWrite(command.operation))
      return tasks.Spawn(Serve(std::move(call)));
    if (own->second.key != command.key)
      return call->Answer(Refusal(ReplyCode::kWrongKey, "session ", command.session,
                                  " belongs to another instance"));
    if (std::holds_alternative<Begin>(command.operation)) sweeper.Start();
    own->second.runner->Start(std::move(call));
  }

  Task<> Serve(std::unique_ptr<Call> call) {
    const Operation& operation = call->command().operation;
    absl::StatusOr<Reply> answer;
    if (std::holds_alternative<OpenSession>(operation)) {
      answer = co_await Open(*call);
    } else if (IsWrite(operation)) {
      answer = co_await RunForOtherSession(context, *call);
    } else {
      Reader reader(context, clock, call->retry());
      answer = co_await reader.Run(operation, call->asks_for_readiness());
    }
    call->Answer(std::move(answer));
  }

  Task<absl::StatusOr<Reply>> Open(Call& call) {
    const Command& command = call.command();
    const absl::StatusOr<OpenedSession> opened =
        co_await opener.Open(command.key, std::get<OpenSession>(command.operation), call.retry());
    call.retry().unresolved = 0;  // a session that nobody knows of expires
    if (IsFull(opened.status())) co_return Refusal(ReplyCode::kLimit, opened.status().message());
    if (!opened.ok()) co_return opened.status();
    if (!IsSameMeta(std::exchange(meta, opened->meta), opened->meta)) EndFormerSessions();
    const SessionId id = opened->caller.session;
    OwnSession& own = sessions[id];
    if (own.runner == nullptr || own.key != command.key || own.runner->session().ended()) {
      own.key = command.key;
      own.runner =
          std::make_unique<SessionRunner>(context, mirrors, feeds, clock, *opened, [this, id] {
            ended.push_back(id);
            some_ended.Set();
          });
    }
    Reply reply{.revision = id};
    reply.result = SessionOpened{id, absl::ToInt64Nanoseconds(absl::Seconds(opened->ttl_s))};
    co_return reply;
  }

  void EndFormerSessions() {
    for (const auto& [id, own] : sessions)
      own.runner->session().End(SessionEnd::kUnknown,
                                "has ended, because etcd was restored or its data was deleted");
    clock.Forget();
  }

  Task<> DropEndedSessions() {
    while (true) {
      co_await some_ended.Next();
      for (const SessionId id : std::exchange(ended, {})) {
        const auto own = sessions.find(id);
        // Its calls are answered when it is out of the map.
        if (own != sessions.end() && own->second.runner->session().ended()) sessions.extract(own);
      }
    }
  }

  // Each uses only those before it.
  Context context;
  OpenCalls calls;
  Mirrors mirrors{context};
  Feeds feeds{context};
  RetentionClock clock{context};
  Sweeper sweeper{context, clock};
  SessionOpener opener{context};
  Meta meta;  // of the newest session
  std::vector<SessionId> ended;
  Signal some_ended{context.loop};
  std::map<SessionId, OwnSession> sessions;
  Tasks tasks;
};

Engine::Engine(Loop& loop, BackendOptions options)
    : loop_(loop), parts_(std::make_unique<Parts>(loop, std::move(options))) {}
Engine::~Engine() = default;

void Engine::Start(Command command, CallOptions options, Instant deadline, Backend::Done done) {
  RequireOnLoop(loop_);
  if (parts_ == nullptr) return std::move(done)(absl::CancelledError("the backend was shut down"));
  parts_->Start(std::make_unique<Call>(parts_->context, parts_->calls, std::move(command),
                                       std::move(options), deadline, std::move(done)));
}

void Engine::Listen(SessionId session, Revision after, const std::shared_ptr<EventSink>& sink) {
  RequireOnLoop(loop_);
  if (parts_ == nullptr) return sink->OnShutdown();
  const auto own = parts_->sessions.find(session);
  if (own != parts_->sessions.end())
    return own->second.runner->session().events.Listen(after, sink);
  sink->OnEvent({session, after + 1, SessionEndedEvent{SessionEnd::kUnknown}});
}

void Engine::Unlisten(SessionId session) {
  RequireOnLoop(loop_);
  if (parts_ == nullptr) return;
  const auto own = parts_->sessions.find(session);
  if (own != parts_->sessions.end()) own->second.runner->session().events.Unlisten();
}

absl::Status Engine::Trouble() const {
  return parts_ == nullptr ? absl::OkStatus() : parts_->context.client.trouble();
}

void Engine::Drain(absl::AnyInvocable<void() &&> then) {
  RequireOnLoop(loop_);
  if (parts_ == nullptr) return std::move(then)();
  parts_->calls.Await(/*and_releases=*/true, std::move(then));
}

void Engine::Settle(absl::AnyInvocable<void() &&> then) {
  RequireOnLoop(loop_);
  if (parts_ == nullptr || !Trouble().ok()) return std::move(then)();
  parts_->calls.Await(/*and_releases=*/false, std::move(then));
}

void Engine::Stop() {
  const std::unique_ptr<Parts> parts = std::move(parts_);
  if (parts == nullptr) return;
  // The sinks come first, so that a wait whose request is in flight ends as cancelled.
  for (const auto& [id, own] : parts->sessions) {
    if (const std::shared_ptr<EventSink> sink = own.runner->session().events.Unlisten())
      sink->OnShutdown();
  }
  parts->calls.CancelAll();
}

std::shared_ptr<Backend> NewEtcdBackend(std::shared_ptr<Loop> loop, BackendOptions options) {
  auto engine = std::make_unique<Engine>(*loop, std::move(options));
  return NewEngineBackend(std::move(loop), std::move(engine),
                          {.deadlock_detection = false, .members = false, .shared_values = true});
}

}  // namespace tenure::etcd
