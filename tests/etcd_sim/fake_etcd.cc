#include "tests/etcd_sim/fake_etcd.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "backends/etcd/schema/coding.h"

namespace tenure::etcd {
namespace {

constexpr std::int64_t kLeaseMinS = 2;

absl::Status NoSpace() {
  return absl::ResourceExhaustedError("etcdserver: mvcc: database space exceeded");
}

bool Changes(const Txn& txn, bool puts, absl::string_view part) {
  return std::any_of(txn.success.begin(), txn.success.end(), [&](const Op& op) {
    if (const auto* const put = std::get_if<Put>(&op.request))
      return puts && absl::StrContains(put->key, part);
    if (const auto* const erase = std::get_if<Delete>(&op.request))
      return !puts && absl::StrContains(erase->keys.key, part);
    const auto* const nested = std::get_if<Txn>(&op.request);
    return nested != nullptr && Changes(*nested, puts, part);
  });
}

bool IsForLessor(Method method) {
  return method == Method::kLeaseKeepAlive || method == Method::kLeaseTimeToLive;
}

class FakeRpc final : public Rpc {
 public:
  FakeRpc(std::shared_ptr<FakeCall> call, std::function<void(std::string)> receive)
      : call_(std::move(call)), receive_(std::move(receive)) {}
  ~FakeRpc() override { call_->Cancel(); }
  void Write(std::string request) override {
    call_->ToMember([receive = receive_, request = std::move(request)] { receive(request); });
  }

 private:
  const std::shared_ptr<FakeCall> call_;
  const std::function<void(std::string)> receive_;
};

}  // namespace

bool Sent::Puts(absl::string_view part) const { return Changes(txn, /*puts=*/true, part); }
bool Sent::Deletes(absl::string_view part) const { return Changes(txn, /*puts=*/false, part); }

class FakeEtcd::FakeChannel final : public Channel {
 public:
  FakeChannel(FakeEtcd& etcd, std::string client, Loop& loop, int member)
      : etcd_(etcd), client_(std::move(client)), loop_(loop), member_(member) {}

  std::unique_ptr<Rpc> Start(Method method, const std::string& /*token*/, std::string request,
                             RpcHandlers handlers) override {
    const auto call = std::make_shared<FakeCall>(etcd_.world_, loop_, member_, std::move(handlers));
    auto rpc = std::make_unique<FakeRpc>(
        call, [&etcd = etcd_, weak = std::weak_ptr(call), client = client_, method,
               member = member_](std::string bytes) {
          Sent sent{client, method, std::move(bytes), {}, member};
          if (method == Method::kTxn) sent.txn = Parse<Txn>(sent.bytes).value();
          etcd.Receive(weak.lock(), sent);
        });
    rpc->Write(std::move(request));
    return rpc;
  }

 private:
  FakeEtcd& etcd_;
  const std::string client_;
  Loop& loop_;
  const int member_;
};

FakeEtcd::FakeEtcd(for_testing::World& world) : world_(world) {
  store_.on_commit = [this](const Committed& committed) {
    if (on_commit != nullptr) on_commit(committed);
    watches_.CatchUp();
  };
}

Dialer FakeEtcd::DialerFor(const std::string& client, Loop& loop) {
  return [this, client, &loop](const Target& target) {
    return std::make_unique<FakeChannel>(*this, client, loop, std::stoi(target.address));
  };
}

// ---- Requests

void FakeEtcd::Receive(const std::shared_ptr<FakeCall>& call, const Sent& sent) {
  if (sent.method == Method::kWatch) return ReceiveWatch(call, sent);
  const Fate fate = script != nullptr ? script(sent) : Fate();
  if (trace != nullptr && fate.kind != Fate::kServed) {
    trace(absl::StrCat(sent.client, ": method ", static_cast<int>(sent.method), " has fate ",
                       static_cast<int>(fate.kind), " for ", absl::FormatDuration(fate.delay)));
  }
  const int member = call->member();
  const Answered send = [this, call](const Answer& answer) { Send(*call, answer); };
  const Answered ignore = [](const Answer& /*answer*/) {};
  switch (fate.kind) {
    case Fate::kServed:
      return Serve(member, sent, send);
    case Fate::kDelayed:
      return Delay(fate.delay, [this, member, sent, send] { Serve(member, sent, send); });
    case Fate::kAnswerDelayed:
      return Serve(member, sent, [this, fate, send](const Answer& answer) {
        Delay(fate.delay, [send, answer] { send(answer); });
      });
    case Fate::kFullButApplied:
      return Serve(member, sent, [send](const Answer& /*answer*/) { send(NoSpace()); });
    case Fate::kAnswerEmpty:
      return send(TxnResponse());
    case Fate::kDenied:
      return send(absl::PermissionDeniedError("etcdserver: permission denied"));
    case Fate::kRepeated:
      Serve(member, sent, ignore);
      [[fallthrough]];
    case Fate::kLate:
      Delay(fate.delay, [this, member, sent, ignore] { Serve(member, sent, ignore); });
      break;
    case Fate::kAnswerLost:
      Serve(member, sent, ignore);
      break;
    case Fate::kLost:
      break;
  }
  if (!fate.silent) call->End(absl::UnavailableError("etcdserver: request timed out"));
}

void FakeEtcd::ReceiveWatch(const std::shared_ptr<FakeCall>& call, const Sent& sent) {
  if (!IsDeposed(call->member()))
    return watches_.OnRequest(call, sent.client, Parse<WatchRequest>(sent.bytes).value());
  waiting_.emplace_back([this, call, sent] { ReceiveWatch(call, sent); });
}

void FakeEtcd::Serve(int member, const Sent& sent, const Answered& answered) {
  if (IsDeposed(member) && !deposed_->paused) {
    // Any other request needs a majority, and is never answered.
    if (!IsForLessor(sent.method)) return;
    LeaseResponse response = AskLessor(sent, deposed_->deadlines);
    response.header.raft_term = deposed_->term;
    return answered(response);
  }
  if (!IsDeposed(member) && !electing_) return answered(Apply(sent));
  waiting_.emplace_back([this, member, sent, answered] { Serve(member, sent, answered); });
}

FakeEtcd::Answer FakeEtcd::Apply(const Sent& sent) {
  if (IsForLessor(sent.method)) return AskLessor(sent, deadlines_);
  if (sent.method == Method::kTxn) {
    if (full_ && sent.Puts("")) return NoSpace();
    if (trace != nullptr) trace(sent.client + " runs a Txn");
    absl::StatusOr<TxnResponse> response = store_.Run(sent.txn);
    return response.ok() ? Answer(*std::move(response)) : Answer(response.status());
  }
  if (sent.method == Method::kLeaseGrant) {
    if (full_) return NoSpace();
    const std::int64_t ttl_s = std::max(kLeaseMinS, Parse<LeaseGrant>(sent.bytes).value().ttl_s);
    return LeaseResponse{.id = Grant(ttl_s), .ttl_s = ttl_s};
  }
  if (sent.method != Method::kLeaseRevoke) return absl::PermissionDeniedError("only for root");
  if (store_.Revoke(Parse<LeaseRequest>(sent.bytes).value().id)) return LeaseResponse();
  return absl::NotFoundError("etcdserver: requested lease not found");
}

void FakeEtcd::Send(FakeCall& call, Answer answer) const {
  if (const auto* const error = std::get_if<absl::Status>(&answer)) return call.End(*error);
  const auto respond = [&](auto& response) {
    if (response.header.raft_term == 0) response.header.raft_term = term_;
    call.Respond(Encode(response));
  };
  if (auto* const response = std::get_if<TxnResponse>(&answer)) respond(*response);
  if (auto* const response = std::get_if<LeaseResponse>(&answer)) respond(*response);
  call.End(absl::OkStatus());
}

void FakeEtcd::Delay(absl::Duration delay, std::function<void()> then) {
  if (delay == absl::InfiniteDuration()) return held_.push_back(std::move(then));
  world_.After(delay, std::move(then));
}

void FakeEtcd::Release() {
  for (const std::function<void()>& then : std::exchange(held_, {})) then();
}

// ---- Leases

LeaseId FakeEtcd::Grant(std::int64_t ttl_s) {
  const auto lease = static_cast<LeaseId>(1 + world_.RandomBelow(std::uint64_t{1} << 62));
  store_.Grant(lease, ttl_s);
  ExpireAt(lease, world_.now() + absl::Seconds(ttl_s));
  return lease;
}

std::int64_t FakeEtcd::KeepAlive(LeaseId lease) {
  return AskLessor({"", Method::kLeaseKeepAlive, Encode(LeaseRequest{lease})}, deadlines_).ttl_s;
}

LeaseResponse FakeEtcd::AskLessor(const Sent& sent, Deadlines& deadlines) {
  const LeaseRequest request = Parse<LeaseRequest>(sent.bytes).value();
  const LeaseId lease = request.id;
  const bool renews = sent.method == Method::kLeaseKeepAlive;
  const auto deadline = deadlines.find(lease);
  const auto granted = store_.leases().find(lease);
  if (deadline == deadlines.end() || granted == store_.leases().end() ||
      deadline->second <= world_.now())
    return {.id = lease, .ttl_s = renews ? 0 : -1};
  if (renews) deadline->second = world_.now() + absl::Seconds(granted->second);
  if (renews && &deadlines == &deadlines_) ExpireAt(lease, deadline->second);
  std::vector<std::string> keys;
  if (request.keys) {
    for (const auto& [key, kv] : store_.keys()) {
      if (kv.lease == lease) keys.push_back(key);
    }
  }
  return {.id = lease,
          .ttl_s = absl::ToInt64Seconds(deadline->second - world_.now()),
          .keys = std::move(keys),
          .granted_ttl_s = renews ? 0 : granted->second};
}

void FakeEtcd::StepWallClock(absl::Duration step) {
  for (const auto& [lease, ttl_s] : store_.leases()) {
    if (ttl_s > 4'000'000'000) deadlines_.at(lease) -= step;
  }
}

void FakeEtcd::ExpireAt(LeaseId lease, absl::Duration deadline) {
  deadlines_[lease] = deadline;
  if (deadline > absl::Hours(24 * 365)) return;
  world_.After(deadline - world_.now(), [this, lease] {
    if (!electing_ && deadlines_.at(lease) <= world_.now()) store_.Revoke(lease);
  });
}

// ---- Leaders

void FakeEtcd::ChangeLeader() {
  if (electing_) return;
  if (trace != nullptr) trace("an election begins");
  electing_ = true;
  world_.After(kElection, [this] {
    electing_ = false;
    ++term_;
    do leader_ = (leader_ + 1) % kMembers;
    while (IsDeposed(leader_));
    for (const auto& [lease, ttl_s] : store_.leases())
      ExpireAt(lease, world_.now() + absl::Seconds(ttl_s) + kElection);
    RetryWaiting();
  });
}

void FakeEtcd::PauseLeader(absl::Duration length) { Depose(length, /*paused=*/true); }
void FakeEtcd::CutOffLeader(absl::Duration length) { Depose(length, /*paused=*/false); }

void FakeEtcd::Depose(absl::Duration length, bool paused) {
  if (electing_ || deposed_.has_value()) return;
  if (trace != nullptr)
    trace(absl::StrCat(paused ? "pause" : "cut-off", " of ", absl::FormatDuration(length)));
  deposed_ = {leader_, term_, deadlines_, paused};
  ChangeLeader();
  world_.After(std::max(length, 2 * kElection), [this] { Rejoin(); });
}

void FakeEtcd::Rejoin() {
  const Deposed deposed = *std::exchange(deposed_, std::nullopt);
  if (!deposed.paused) watches_.Break(deposed.member);
  for (const auto& [lease, deadline] : deposed.deadlines) {
    if (deposed.paused && deadline <= world_.now()) store_.Revoke(lease);
  }
  watches_.CatchUp();
  RetryWaiting();
}

void FakeEtcd::RetryWaiting() {
  for (const std::function<void()>& retry : std::exchange(waiting_, {})) retry();
}

}  // namespace tenure::etcd
