#include "backends/k8s/engine.h"

#include <algorithm>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <variant>

#include "backends/k8s/agent.h"
#include "backends/k8s/checks.h"

namespace tenure::k8s {
namespace {

// Each held name costs the control plane a write in every third of the TTL.
constexpr std::size_t kNamesOfSessionMax = 16;
constexpr std::size_t kNamesMax = 256;
constexpr std::size_t kWaitsOfNameMax = 1000;
constexpr std::size_t kSessionsMax = 1000;
constexpr std::size_t kCallsMax = 10'000;
constexpr std::int64_t kNsPerS = 1'000'000'000;

// All that Stop ends.
class Running {
 public:
  Running(Loop& loop, BackendOptions options) : context_{loop, std::move(options)} {}
  // The calls come first, so that none gets the answer of a release that never happened.
  ~Running() {
    for (const Open& open : open_) {
      if (const CallPtr call = open.call.lock()) {
        call->Fail({call->changes ? absl::StatusCode::kUnknown : absl::StatusCode::kCancelled,
                    "the backend was shut down"});
      }
    }
    for (const auto& [id, session] : sessions_) {
      if (const std::shared_ptr<EventSink> sink = session->events.Unlisten()) sink->OnShutdown();
    }
  }

  // While no Lease is in use, it is why the last request failed.
  absl::Status trouble() const {
    std::optional<absl::Status> worst;
    for (const auto& [name, known] : agents_) {
      if (known.agent->is_unused()) continue;
      const absl::Status own = known.agent->trouble();
      if (!worst || worst->ok() || absl::IsUnavailable(own)) worst = own;
    }
    return worst.value_or(context_.trouble);
  }
  absl::Status TroubleOf(const Operation& operation) const {
    const auto known = agents_.find(SubjectOf(operation));
    return known == agents_.end() ? trouble() : known->second.agent->trouble();
  }
  ClientSession* Find(SessionId id) {
    const auto found = sessions_.find(id);
    return found == sessions_.end() ? nullptr : found->second.get();
  }

  void Start(const Command& command, const CallOptions& options, Instant deadline,
             Backend::Done done) {
    const auto call = std::make_shared<Call>(context_, deadline, std::move(done));
    const Operation& operation = command.operation;
    std::erase_if(open_, [](const Open& open) { return open.call.expired(); });
    const bool frees = IsReserved(operation) && !std::holds_alternative<RenewSession>(operation);
    call->changes = frees || std::holds_alternative<Proclaim>(operation);
    open_.push_back({call, options.settles, frees});
    if (absl::Status carried = CheckOperation(operation, options); !carried.ok())
      return call->Fail(std::move(carried));
    if (open_.size() > kCallsMax && !IsReserved(operation))
      return call->Refuse(ReplyCode::kLimit, kCallsMax, " calls wait for the API server");
    if (const auto* const open = std::get_if<OpenSession>(&operation))
      return OpenOne(command.key, *open, *call);
    IsWrite(operation) ? RunInSession(command, call) : RunRead(operation, call);
    Advance();
  }

  // Runs `then` when the present calls that settle, and perhaps those that free, are answered.
  void Await(bool and_releases, absl::AnyInvocable<void() &&> then) {
    const std::shared_ptr<absl::AnyInvocable<void() &&>> last(new auto(std::move(then)),
                                                              [](auto* function) {
                                                                std::move (*function)();
                                                                delete function;
                                                              });
    for (const Open& open : open_) {
      const CallPtr call = open.call.lock();
      if (call && !call->answered() && (open.settles || (and_releases && open.frees)))
        call->awaited_by.push_back(last);
    }
  }

 private:
  struct Open {
    std::weak_ptr<Call> call;
    bool settles = false;
    bool frees = false;
  };
  struct Known {
    std::unique_ptr<Agent> agent;
    std::uint64_t used_tick = 0;
  };
  struct Probe {
    CallPtr call;
    std::unique_ptr<HedgedRequest> request = nullptr;
    TimerHandle pause = {};
  };

  void OpenOne(const InstanceKey& key, const OpenSession& open, Call& call) {
    if (sessions_.size() == kSessionsMax)
      return call.Refuse(ReplyCode::kLimit, "a coordinator has at most ", kSessionsMax,
                         " sessions");
    const std::int64_t ttl_s =
        (std::clamp(open.ttl_ns, kTtlMinS * kNsPerS, kTtlMaxS * kNsPerS) + kNsPerS - 1) / kNsPerS;
    const SessionId id = (context_.random() >> 12) + 1;
    sessions_[id] = std::make_shared<ClientSession>(ClientSession{id, key, open.label, ttl_s});
    sessions_[id]->renewed_at = context_.loop.Now();
    call.Answer(SessionOpened{id, ttl_s * kNsPerS});
  }

  void RunRead(const Operation& operation, const CallPtr& call) {
    if (const auto* const lock = std::get_if<GetLock>(&operation)) {
      if (Agent* const agent = AgentOf(ObjectKind::kLock, lock->name, *call))
        agent->Describe(call, 0);
    } else if (const auto* const election = std::get_if<GetElection>(&operation)) {
      if (Agent* const agent = AgentOf(ObjectKind::kElection, election->name, *call))
        agent->Describe(call, election->after);
    } else {
      std::erase_if(probes_, [](const Probe& probe) { return probe.call->answered(); });
      SendProbe(probes_.emplace_back(Probe{call}));
    }
  }

  // Each client may ask this (the role system:public-info-viewer). It fails without etcd, and with
  // a wrong token (https://kubernetes.io/docs/reference/using-api/health-checks/).
  void SendProbe(Probe& probe) {
    const auto on_end = [this, &probe](const HttpAnswer& answer, absl::Duration /*took*/) {
      probe.request = nullptr;
      if (answer.ok() && answer->code == 200) {
        context_.trouble = absl::OkStatus();
        return probe.call->Answer(ClusterStatus{.leader = {"Kubernetes"}});
      }
      context_.trouble = absl::UnavailableError(CauseOf(answer));
      if (probe.call->answered()) return;
      const absl::Duration pause = std::max(
          TimeBudget::kBackoffMax / 2, answer.ok() ? answer->retry_after : absl::ZeroDuration());
      probe.pause =
          context_.loop.At(context_.loop.Now() + pause, [this, &probe] { SendProbe(probe); });
    };
    probe.request = std::make_unique<HedgedRequest>(context_, HttpRequest{"/readyz"}, TimeBudget(),
                                                    absl::ZeroDuration(), on_end);
  }

  void RunInSession(const Command& command, const CallPtr& call) {
    const auto found = sessions_.find(command.session);
    if (found == sessions_.end())
      return call->Refuse(ReplyCode::kSessionEnded, "session ", command.session, " has ended");
    const SessionRef session = found->second;
    if (session->key != command.key)
      return call->Refuse(ReplyCode::kWrongKey, "session ", session->id,
                          " belongs to another instance");
    session->events.Acknowledge(command.events_seen_through);
    Sequence& through = session->acknowledged_through;
    through = std::max(through, command.acknowledged_through);
    session->cancelled.erase(session->cancelled.begin(), session->cancelled.upper_bound(through));

    const Operation& operation = command.operation;
    if (const auto* const renew = std::get_if<RenewSession>(&operation))
      return session->renewals.push_back(
          {context_.NextTick(), renew->attempt, call, context_.loop.Now()});
    if (std::holds_alternative<CloseSession>(operation)) return Close(session, call);
    if (command.sequence == 0)
      return call->Refuse(ReplyCode::kInvalid, "the command needs a sequence, from 1");
    if (command.sequence <= through)
      return call->Refuse(ReplyCode::kForgotten, "sequence ", command.sequence,
                          " was acknowledged");
    if (session->cancelled.contains(command.sequence)) return call->Answer(WaitCancelled{});
    if (const auto* const cancel = std::get_if<CancelWait>(&operation)) {
      for (const auto& [name, known] : agents_) {
        if (known.agent->Cancel(*session, cancel->acquire, call)) return;
      }
      session->cancelled.insert(cancel->acquire);
      return call->Answer(WaitCancelled{});
    }
    RunOnLease(session, command, call);
  }

  void RunOnLease(const SessionRef& session, const Command& command, const CallPtr& call) {
    const Operation& operation = command.operation;
    const auto [kind, name] = SubjectOf(operation);
    Agent* const agent = AgentOf(kind, name, *call);
    if (agent == nullptr) return;
    if (const auto* const release = std::get_if<ReleaseLock>(&operation))
      return agent->Release(*session, release->token, call);
    if (const auto* const resign = std::get_if<Resign>(&operation))
      return agent->Release(*session, resign->term, call);
    if (const auto* const proclaim = std::get_if<Proclaim>(&operation))
      return agent->Proclaim(*session, proclaim->term, proclaim->value, call);

    if (agent->waits() >= kWaitsOfNameMax)
      return call->Refuse(ReplyCode::kLimit, kWaitsOfNameMax, " calls already wait for ", name);
    Wait wait{session, command.sequence, call};
    wait.holder = {.session = session->id, .label = session->label};
    if (const auto* const observe = std::get_if<Observe>(&operation)) {
      wait.after = observe->after;
      return agent->Add(std::move(wait));
    }
    const auto is_wanted = [&](const auto& other) {
      return other.second.agent.get() != agent && other.second.agent->IsWantedBy(*session);
    };
    if (std::cmp_greater_equal(std::ranges::count_if(agents_, is_wanted), kNamesOfSessionMax)) {
      return call->Refuse(ReplyCode::kLimit, "on Kubernetes, a session holds or waits for at most ",
                          kNamesOfSessionMax, " names: for more, use a cluster of Tenure or etcd");
    }
    if (const auto* const campaign = std::get_if<Campaign>(&operation)) {
      wait.wait_ns = campaign->wait_ns;
      wait.holder.value = campaign->value;
    } else {
      const auto& acquire = std::get<AcquireLock>(operation);
      wait.wait_ns = acquire.wait_ns;
      wait.holder.value = acquire.value;
      wait.holder.owner = acquire.owner;
    }
    agent->Add(std::move(wait));
  }

  void Close(const SessionRef& session, const CallPtr& call) {
    sessions_.erase(session->id);
    for (const auto& renewal : std::exchange(session->renewals, {}))
      renewal.call->Refuse(ReplyCode::kSessionEnded, "session ", session->id, " was closed");
    session->events.Emit(context_.NextRevision(), SessionEndedEvent{SessionEnd::kClosed});
    const auto closed = std::make_shared<Ending>(call, SessionClosed{});
    for (const auto& [name, known] : agents_) known.agent->Close(*session, closed);
  }

  // An unused agent stays, because it remembers how long a holder has been silent (rule 4).
  Agent* AgentOf(ObjectKind kind, const std::string& name, Call& call) {
    if (agents_.size() == kNamesMax && !agents_.contains({kind, name})) {
      const auto oldest = std::ranges::min_element(agents_, {}, [](const auto& each) {
        return std::tuple(!each.second.agent->is_unused(), each.second.agent->knows_a_holder(),
                          each.second.used_tick);
      });
      if (!oldest->second.agent->is_unused()) {
        call.Refuse(ReplyCode::kLimit, "on Kubernetes, a coordinator uses at most ", kNamesMax,
                    " names at once: for more, use a cluster of Tenure or etcd");
        return nullptr;
      }
      agents_.erase(oldest);
    }
    Known& known = agents_[{kind, name}];
    if (known.agent == nullptr)
      known.agent = std::make_unique<Agent>(context_, kind, name, [this] { Advance(); });
    known.used_tick = context_.NextTick();
    return known.agent.get();
  }

  // The agents come first, so that the loss of a Lease is heard before the answer to a renewal.
  void Advance() {
    for (const auto& [name, known] : agents_) known.agent->Advance();
    for (const auto& [id, session] : sessions_) {
      auto& renewals = session->renewals;
      std::erase_if(renewals, [](const auto& renewal) { return renewal.call->answered(); });
      while (!renewals.empty() && IsRenewed(*session, renewals.front().tick)) {
        session->renewed_at = renewals.front().at;
        session->renewed_tick = renewals.front().tick;
        renewals.front().call->Answer(
            SessionRenewed{renewals.front().attempt, session->ttl_s * kNsPerS});
        renewals.pop_front();
      }
    }
  }

  bool IsRenewed(const ClientSession& session, std::uint64_t tick) const {
    return std::ranges::all_of(
        agents_, [&](const auto& each) { return each.second.agent->AllowsRenewal(session, tick); });
  }

  Context context_;
  std::list<Open> open_;
  std::list<Probe> probes_;
  std::map<SessionId, SessionRef> sessions_;
  std::map<std::pair<ObjectKind, std::string>, Known> agents_;
};

class LeaseEngine final : public BackendEngine {
 public:
  LeaseEngine(Loop& loop, BackendOptions options)
      : running_(std::make_unique<Running>(loop, std::move(options))) {}

  void Start(Command command, CallOptions options, Instant deadline, Backend::Done done) override {
    if (running_ != nullptr) return running_->Start(command, options, deadline, std::move(done));
    std::move(done)(absl::CancelledError("the backend was shut down"));
  }
  void Listen(SessionId id, Revision after, const std::shared_ptr<EventSink>& sink) override {
    if (running_ == nullptr) return sink->OnShutdown();
    if (ClientSession* const session = running_->Find(id))
      return session->events.Listen(after, sink);
    sink->OnEvent({id, after + 1, SessionEndedEvent{SessionEnd::kUnknown}});
  }
  void Unlisten(SessionId id) override {
    if (ClientSession* const session = running_ ? running_->Find(id) : nullptr)
      session->events.Unlisten();
  }
  absl::Status Trouble() const override {
    return running_ ? running_->trouble() : absl::OkStatus();
  }
  absl::Status TroubleOf(const Operation& operation) const override {
    return running_ ? running_->TroubleOf(operation) : absl::OkStatus();
  }

  void Settle(absl::AnyInvocable<void() &&> then) override {
    if (running_ == nullptr || !Trouble().ok()) return std::move(then)();
    running_->Await(/*and_releases=*/false, std::move(then));
  }
  void Drain(absl::AnyInvocable<void() &&> then) override {
    if (running_ == nullptr) return std::move(then)();
    running_->Await(/*and_releases=*/true, std::move(then));
  }
  void Stop() override { std::exchange(running_, nullptr); }

 private:
  std::unique_ptr<Running> running_;  // null once it has stopped
};

}  // namespace

std::shared_ptr<Backend> NewLeaseBackend(std::shared_ptr<Loop> loop, BackendOptions options) {
  auto engine = std::make_unique<LeaseEngine>(*loop, std::move(options));
  return NewEngineBackend(std::move(loop), std::move(engine), BackendFeatures::None());
}

}  // namespace tenure::k8s
