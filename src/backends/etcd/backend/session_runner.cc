#include "backends/etcd/backend/session_runner.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/rules/holds.h"
#include "backends/etcd/rules/request.h"
#include "base/require.h"

namespace tenure::etcd {
namespace {

// Between renewals, receipts are deleted once there are so many.
constexpr Sequence kReceiptsKept = 100;

// The token of a command that changes an attempt, or 0.
Revision AttemptOf(const Operation& operation) {
  return std::visit(
      [](const auto& one) -> Revision {
        if constexpr (requires { one.key, one.token; }) return one.token;
        return 0;
      },
      operation);
}

// The client sends no command twice. It gives up a hold with its release, and with any change that
// may have ended it. So if etcd refuses such a command, as when it is full or a password is being
// replaced, the hold or the wait would stay as long as the session.
bool MustBeAnswered(Call& call) {
  const Operation& operation = call.command().operation;
  const auto* const finish = std::get_if<FinishAttempt>(&operation);
  if (call.command().sequence == 0) return false;
  return std::holds_alternative<ReleaseLock>(operation) ||
         std::holds_alternative<Resign>(operation) ||
         std::holds_alternative<CancelWait>(operation) ||
         (finish != nullptr && finish->outcome == Outcome::kAbandoned) ||
         (call.retry().unresolved > 0 && NameOfChange(operation).has_value());
}

}  // namespace

SessionRunner::SessionRunner(Context& context, Mirrors& mirrors, Feeds& feeds,
                             RetentionClock& clock, const OpenedSession& opened,
                             std::function<void()> on_end)
    : feeds_(feeds),
      session_(context, opened),
      keeper_(session_, further_, opened.term),
      transactor_(session_, further_, mirrors, clock),
      requests_(session_, mirrors, transactor_, deadlines_) {
  session_.on_end = std::move(on_end);
  session_.on_lost = [this](const std::string& key, const Notice& notice) {
    keeper_.DropNotice(key);
    requests_.OnLost(notice);
    if (!notice.hold.operation.name.empty()) deadlines_.Clear(notice.token);
  };
}

Task<> SessionRunner::Serve(std::unique_ptr<Call> call) {
  const Command& command = call->command();
  Require(command.session == session_.caller.session, "a runner gets only its session's commands");
  session_.events.Acknowledge(command.events_seen_through);
  session_.acknowledged = std::max(session_.acknowledged, command.acknowledged_through);
  keeper_.DropReceipts(kReceiptsKept);
  absl::StatusOr<Reply> answer = co_await Dispatch(*call);
  // Other commands get their turns meanwhile.
  while (!answer.ok() && !absl::IsCancelled(answer.status()) && !session_.closing &&
         MustBeAnswered(*call)) {
    co_await Sleep(session_.context.loop, kAfterRefusal);
    answer = co_await Dispatch(*call);
  }
  call->Answer(std::move(answer));
}

Task<absl::StatusOr<Reply>> SessionRunner::Dispatch(Call& call) {
  const Command& command = call.command();
  const Operation& operation = command.operation;
  RetryState& retry = call.retry();
  if (session_.ended()) co_return session_.end();
  if (const auto* const renew = std::get_if<RenewSession>(&operation))
    co_return co_await keeper_.Renew(renew->attempt, retry);
  if (std::holds_alternative<CloseSession>(operation)) co_return co_await keeper_.Close(retry);
  if (command.sequence == 0) {  // the client asks in this way whether the session still exists
    const absl::StatusOr<std::uint64_t> term = co_await keeper_.Check(retry);
    if (!term.ok()) co_return term.status();
    co_return session_.ended()
        ? session_.end()
        : Refusal(ReplyCode::kInvalid, "the command needs a sequence, from 1");
  }
  if (std::holds_alternative<Observe>(operation)) co_return co_await RunObserve(call);
  if (const auto* const cancel = std::get_if<CancelWait>(&operation)) {
    if (cancel->acquire == 0 || cancel->acquire == command.sequence)
      co_return Refusal(ReplyCode::kInvalid, "the wait to cancel is named by its own sequence");
    if (observers_.erase(cancel->acquire) == 0)
      co_return co_await requests_.Cancel(command.sequence, cancel->acquire, retry);
    Reply reply;
    reply.result = WaitCancelled{};
    co_return reply;
  }
  std::optional<Request> request = RequestOf(command, session_.caller);
  if (request.has_value()) co_return co_await requests_.Arrive(*std::move(request), retry);
  std::optional<Name> name = NameOfChange(operation);
  if (name.has_value()) co_return co_await RunChange(call, *std::move(name));
  co_return Refusal(ReplyCode::kInvalid, "this command takes no session");
}

// An Observe writes nothing, so it needs no receipt.
Task<absl::StatusOr<Reply>> SessionRunner::RunObserve(Call& call) {
  const Observe& observe = std::get<Observe>(call.command().operation);
  const Subject subject{{observe.kind, observe.name}, observe.by_prefix};
  absl::StatusOr<Reply> reply =
      co_await feeds_.Observe(subject, observe.after, session_.meta.base, call.retry());
  if (!reply.ok() || !std::holds_alternative<Observing>(reply->result)) co_return reply;
  const Sequence sequence = call.command().sequence;
  // An event without a change makes the client ask again, and get all changes at once.
  observers_.try_emplace(sequence, feeds_, subject, observe.after,
                         [this, sequence, name = observe.name] {
                           observers_.erase(sequence);
                           session_.events.Emit(0, ChangedEvent{sequence, name});
                         });
  co_return reply;
}

Task<absl::StatusOr<Reply>> SessionRunner::RunChange(Call& call, Name name) {
  const Operation& operation = call.command().operation;
  // The end of an attempt frees its lock too, so that lock's commands keep their order with it.
  const Queue* const held = session_.holdings.Find(name);
  Require(held == nullptr || !held->holders().empty(), "Holdings keeps only names with a hold");
  Job job{{name}, Job::Guess::kHolds, nullptr, call.command().sequence};
  const auto* const write = std::get_if<WriteValue>(&operation);
  if (write != nullptr && !write->if_held.name.empty())
    job.names.push_back({write->if_held.kind, write->if_held.name});
  const std::vector<Name> names =
      held == nullptr ? job.names : NamesOfHold(name, held->holders().begin()->second);
  const std::unique_ptr<KeyedMutex::Turn> turn = session_.Enter(names, /*urgent=*/true);
  co_await turn->Begin();
  job.rule = [&operation](const Facts& facts) { return Decide(operation, facts); };
  absl::StatusOr<Reply> reply = co_await transactor_.Run(job, call.retry());
  if (!reply.ok()) co_return reply;

  if (const auto* const extended = std::get_if<AttemptExtended>(&reply->result))
    deadlines_.Set(name, AttemptOf(operation), extended->ends_in_ns);
  if (std::holds_alternative<AttemptFinished>(reply->result))
    deadlines_.Clear(AttemptOf(operation));
  if (std::holds_alternative<LockBroken>(reply->result) && name.kind == ObjectKind::kLock) {
    // The delay's lease must be granted after the break, or the delay would be too short.
    Job delay{{name}};
    delay.rule = [](const Facts& facts) {
      return StartDelay(*facts.queues[0], facts).value_or(Commit({}, {}));
    };
    RetryState retry{call.retry().wanted};
    ++call.retry().unresolved;  // the break has taken effect, even if the session ends now
    const absl::StatusOr<Reply> started = co_await transactor_.Run(delay, retry);
    started.IgnoreError();  // the next request for the lock starts it then
  }
  co_return reply;
}

}  // namespace tenure::etcd
