#include "backends/local/local_backend.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "absl/time/clock.h"
#include "base/on_loop.h"
#include "base/run_or_terminate.h"
#include "base/sha256.h"
#include "base/threadless_loop.h"
#include "loop/turn_budget.h"
#include "machine/limit_rules.h"
#include "protocol/conditions/lists.h"
#include "tenure/local.h"

namespace tenure::backends {
namespace {

constexpr absl::string_view kName = "local";

// A callback often starts the next call, so callbacks nest. At this depth the next callback is
// posted to the Loop, which bounds the stack.
constexpr int kNestedMax = 32;
// A coroutine can make endless calls without nesting. So the Loop's thread, and a thread that
// delivers events, run at most this many callbacks in a row inside their own calls. The next
// callback is posted to the Loop.
constexpr int kAnswersInARowMax = 32;

// The number of answers that are running on this thread, one inside the other.
thread_local int nested_answers = 0;

}  // namespace

std::shared_ptr<LocalBackend> LocalBackend::New() {
  std::unique_ptr<Loop> loop = NewThreadLoop();
  Loop* const raw = loop.get();
  // The deleter destroys the backend off the Loop's thread. A callback may drop the last reference
  // on that thread, which cannot join itself.
  return std::shared_ptr<LocalBackend>(
      new LocalBackend(std::move(loop), raw), [raw](LocalBackend* backend) {
        ReleaseOffLoop(*raw, std::unique_ptr<LocalBackend>(backend));
      });
}

std::shared_ptr<LocalBackend> LocalBackend::New(Loop* loop, WallClock wall_clock) {
  auto backend = std::make_shared<LocalBackend>(nullptr, loop);
  backend->wall_clock_ = std::move(wall_clock);
  return backend;
}

LocalBackend::LocalBackend(std::unique_ptr<Loop> owned, Loop* loop)
    : owned_(std::move(owned)), loop_(loop), has_thread_(HasThread(*loop)), last_(loop_->Now()) {
  // Start() cannot fail, because these settings are valid. Unlike a restarted cluster, this backend
  // has no earlier lock holders to wait for, so it grants locks at once.
  machine::Genesis genesis;
  genesis.machine_version = kNewestMachineVersion;
  machine_.Start(genesis, /*stamp_ns=*/0).IgnoreError();
}

Reply LocalBackend::Apply(const MutexLock& lock, const Command* command) {
  RequireHeld(lock, mutex_);
  // The clock is read here, under the mutex, after the command has arrived. With an earlier
  // reading, a pause of the thread would give the command too early a cluster time.
  const Instant now = loop_->Now();
  const std::int64_t passed = std::clamp<std::int64_t>(now.LeaderElapsedNs(last_), 0, kTurnMaxNs);
  last_ = now;
  ++entries_;
  machine_.BeginEntry(machine_.now_ns() + passed);
  if (now.Reached(wall_clock_due_) || passed == kTurnMaxNs) ReadWallClock(lock, now);
  Reply reply = command != nullptr ? machine_.Run(*command) : Reply();
  std::vector<machine::Hint> hints;
  if (command != nullptr && machine::IsBlocked(reply))
    machine_.AddHints(command->operation, &hints);
  for (SessionEvent& event : machine_.EndEntry()) {
    const auto it = sinks_.find(event.session);
    if (it == sinks_.end()) continue;
    machine_.AddHints(event, &hints);
    events_.push_back({it->second, std::move(event)});
  }
  if (!hints.empty()) QueueHints(lock, hints);
  if (!tick_armed_ && machine_.HasDeadline()) ArmTick(lock);
  return reply;
}

void LocalBackend::QueueHints(const MutexLock& lock, const std::vector<machine::Hint>& hints) {
  RequireHeld(lock, mutex_);
  for (const machine::Hint& hint : hints) {
    const auto it = sinks_.find(hint.session);
    if (it != sinks_.end() && it->second->wants_hints())
      events_.push_back({it->second, {}, hint.token});
  }
}

void LocalBackend::ReadWallClock(const MutexLock& lock, Instant now) {
  RequireHeld(lock, mutex_);
  wall_clock_due_ = now + absl::Seconds(1);
  // wall-clock: for the history
  const absl::Time time = wall_clock_ ? wall_clock_() : absl::Now();
  machine_.SetWallClock({.unix_ns = absl::ToUnixNanos(time)});
}

void LocalBackend::ArmTick(const MutexLock& lock) {
  RequireHeld(lock, mutex_);
  tick_armed_ = true;
  // If the machine has clean-up work left, the next tick runs at once.
  const Instant when = machine_.HasBacklog() ? last_ : last_.PlusNs(kTickNs);
  tick_ = loop_->At(when, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->OnTick();
  });
}

void LocalBackend::OnTick() {
  MutexLock lock(mutex_);
  tick_armed_ = false;
  if (shut_down_) return;
  Apply(lock, nullptr);
  Deliver(lock);
}

// ---- Commands

void LocalBackend::CallByReference(const Command& command, CallOptions&& /*options*/, Done&& done) {
  bool has_events = false;
  absl::StatusOr<Reply> answer = Execute(command, &has_events);
  // Keeps this backend alive during Deliver, because an event's callback may drop every other
  // reference.
  const std::shared_ptr<LocalBackend> self = has_events ? shared_from_this() : nullptr;
  if (has_events) Deliver();
  const auto run_done = [&] { std::move(done)(std::move(answer)); };
  // On the Loop, a renewal's callback always runs inline. If it were posted, it could wait behind
  // other callers' callbacks.
  if (answer.ok() && std::holds_alternative<RenewSession>(command.operation) && loop_->OnLoop()) {
    return run_done();
  }
  if (MayAnswerInline()) return AnswerInline(/*has_events=*/false, run_done);
  loop_->Post(
      [alive = shared_from_this(), done = std::move(done), answer = std::move(answer)]() mutable {
        alive->answered_on_loop_ = 0;
        std::move(done)(std::move(answer));
      });
}

absl::StatusOr<Reply> LocalBackend::Execute(const Command& command, bool* has_events) {
  *has_events = false;
  if (std::holds_alternative<ChangeMembers>(command.operation) ||
      std::holds_alternative<ReadBackup>(command.operation)) {
    return absl::UnimplementedError("memory: has no members");
  }
  const MutexLock lock(mutex_);
  if (shut_down_) return absl::CancelledError("this backend was shut down");
  if (std::holds_alternative<SetQuota>(command.operation)) {
    return Reply{.code = ReplyCode::kVersion, .message = "memory: has no quotas"};
  }
  const bool write = IsWrite(command.operation);
  Reply reply = Apply(lock, write ? &command : nullptr);  // a read also advances cluster time
  if (std::holds_alternative<GetStatus>(command.operation)) {
    reply.revision = machine_.revision();
    reply.result = Status(lock);
  } else if (!write) {
    reply = machine_.Query(command.operation);
  }
  *has_events = !events_.empty();
  return reply;
}

int* LocalBackend::AnswersInARow() {
  if (loop_->OnLoop()) return &answered_on_loop_;
  return Delivers() ? &answered_in_event_ : nullptr;
}

bool LocalBackend::MayAnswerInline() {
  const int* const in_a_row = AnswersInARow();
  return nested_answers < kNestedMax && (in_a_row == nullptr || *in_a_row < kAnswersInARowMax);
}

void LocalBackend::AnswerInline(bool has_events, absl::FunctionRef<void()> answer) noexcept {
  if (has_events) Deliver();
  if (int* const in_a_row = AnswersInARow()) ++*in_a_row;
  ++nested_answers;
  const Backend* const outer = std::exchange(answering_, this);
  RunOrTerminate(answer);  // may destroy this backend
  answering_ = outer;
  --nested_answers;
}

ClusterStatus LocalBackend::Status(const MutexLock& lock) const {
  RequireHeld(lock, mutex_);
  ClusterStatus status;
  status.answered_by = status.leader = MemberId{std::string(kName), 1};
  status.term = 1;
  status.revision = machine_.revision();
  status.commit = status.applied = entries_;
  status.cluster_time_ns = machine_.now_ns();
  status.sessions = machine_.session_count();
  status.locks = machine_.lock_count();
  status.state_hash = machine_.StateHash();
  status.machine_version = machine_.version();
  status.newest_machine_version = kNewestMachineVersion;
  status.limits = machine_.ListLimits();
  for (Condition& warning : machine::WarningsOfUse(status.limits))
    conditions::AddTo(status, std::move(warning));
  status.version = TENURE_VERSION_STRING;
  status.wire_protocol = kWireProtocolVersion;
  status.data_format = kDataFormatVersion;
  MemberStatus& member = status.members.emplace_back();
  member.id = status.leader;
  member.address = "memory:";
  member.role = "leader";
  member.reachable = true;
  member.applied = entries_;
  return status;
}

// ---- Events

void LocalBackend::Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) {
  const std::shared_ptr<LocalBackend> self = shared_from_this();
  {
    std::unique_lock<std::mutex> lock(mutex_);
    if (shut_down_) {
      lock.unlock();
      return sink->OnShutdown();
    }
    for (SessionEvent& event : machine_.EventsAfter(session, after)) {
      events_.push_back({sink, std::move(event)});
    }
    sinks_.insert_or_assign(session, std::move(sink));
    QueueHints(lock, machine_.HintsFor(session));
  }
  Deliver();
}

void LocalBackend::Unlisten(SessionId session) {
  std::shared_ptr<EventSink> dropped;  // destroyed after the mutex is released
  const std::lock_guard<std::mutex> lock(mutex_);
  const auto it = sinks_.find(session);
  if (it == sinks_.end()) return;
  dropped = std::move(it->second);
  sinks_.erase(it);
}

void LocalBackend::Deliver() {
  MutexLock lock(mutex_);
  Deliver(lock);
}

void LocalBackend::Deliver(MutexLock& lock) noexcept {
  RequireHeld(lock, mutex_);
  // Returns if a Deliver() is posted or already running, on another thread or further up this
  // stack. That one also delivers the new events, in order.
  if (events_.empty() || delivery_posted_ ||
      delivering_.load(std::memory_order_relaxed) != std::thread::id()) {
    return lock.unlock();
  }
  delivering_.store(std::this_thread::get_id(), std::memory_order_relaxed);
  for (TurnBudget budget(*loop_); !events_.empty() && budget.TrySpend();) {
    answered_in_event_ = 0;
    Delivery next = std::move(events_.front());
    events_.pop_front();
    lock.unlock();
    RunOrTerminate([&] {
      next.hint != 0 ? next.sink->OnHint(next.hint) : next.sink->OnEvent(std::move(next.event));
    });
    next.sink = nullptr;
    lock.lock();
  }
  std::vector<absl::AnyInvocable<void() &&>> deferred = std::exchange(deferred_, {});
  delivering_.store(std::thread::id(), std::memory_order_relaxed);
  const bool more = delivery_posted_ = !events_.empty();
  lock.unlock();
  if (more) {
    loop_->Post([self = shared_from_this()] {
      MutexLock again(self->mutex_);
      self->delivery_posted_ = false;
      self->Deliver(again);
    });
  }
  for (auto& work : deferred) RunOrTerminate(std::move(work));
}

void LocalBackend::Shutdown() {
  absl::flat_hash_map<SessionId, std::shared_ptr<EventSink>> sinks;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    shut_down_ = true;
    sinks.swap(sinks_);
    tick_.Cancel();
  }
  for (const auto& [session, sink] : sinks) sink->OnShutdown();
}

}  // namespace tenure::backends

namespace tenure {

absl::StatusOr<Coordinator> OpenLocal(CoordinatorOptions options) {
  if (absl::Status hashes = CheckSha256(); !hashes.ok()) return hashes;
  std::shared_ptr<Backend> backend = backends::LocalBackend::New();
  if (absl::Status runs = backend->loop().status(); !runs.ok()) return runs;
  return Coordinator(std::move(backend), std::move(options));
}

}  // namespace tenure
