#include "client/session/grant.h"

#include <memory>
#include <mutex>
#include <vector>

#include "base/require.h"
#include "client/errors/describe.h"
#include "client/session/grant_list.h"

namespace tenure::client_internal {
namespace {

ObjectKind ObjectKindOf(GrantKind kind) {
  if (kind == GrantKind::kLock) return ObjectKind::kLock;
  return kind == GrantKind::kElection ? ObjectKind::kElection : ObjectKind::kOperation;
}

}  // namespace

Grant::Grant(SessionPtr core, GrantKind kind, std::string name, const LockGranted& granted,
             Instant since)
    : core_(std::move(core)),
      kind_(kind),
      name_(std::move(name)),
      granted_(granted),
      since_(since) {
  core_->WithGrants([this](GrantList& grants) { grants.Add(this); });
}

Grant::~Grant() {
  if (core_->metrics() != nullptr && !released()) CountHold();
  if (listed_) core_->WithGrants([this](GrantList& grants) { grants.Remove(this); });
}

void Grant::CountHold() const {
  if (core_->InForkedChild()) return;
  ClientMetrics& metrics = *core_->metrics();
  metrics.OnHoldEnded(ObjectKindOf(kind_), metrics.Now().HolderElapsedNs(since_));
}

void Grant::CountLoss(Loss loss) const {
  // A grant is lost only once, and not after its release.
  if (core_->metrics() == nullptr || released() || broken_.load(std::memory_order_acquire)) return;
  core_->metrics()->OnGrantLost(ObjectKindOf(kind_), loss);
}

void Grant::Release(absl::Duration timeout, StatusDone&& done) {
  core_->WithGrants([this](GrantList& grants) { grants.Remove(this); });
  listed_ = false;
  Operation release = kind_ == GrantKind::kElection ? Operation(Resign{name_, token()})
                                                    : Operation(ReleaseLock{name_, token()});
  core_->Start(NewChange(std::move(release), timeout, std::move(done)));
}

std::stop_token Grant::lost() {
  std::stop_source source{std::nostopstate};
  core_->WithGrants([&](const GrantList& grants) {
    if (!lost_.has_value()) {
      lost_.emplace();
      // request_stop() runs no user callback under the mutex here, because the token has not been
      // handed out yet.
      if (broken_.load(std::memory_order_acquire) || (grants.all_lost() && !released())) {
        lost_->request_stop();
      }
    }
    source = *lost_;
  });
  return source.get_token();
}

absl::Status Grant::status() const {
  if (core_->InForkedChild()) return ForkedStatus();
  if (!broken_.load(std::memory_order_acquire)) return core_->status();
  std::string by;
  core_->WithGrants([&](GrantList&) {
    if (broken_by_ != nullptr) by = *broken_by_;
  });
  switch (kind_) {
    case GrantKind::kElection:
      return BrokenStatus("the lead of ", name_, by);
    case GrantKind::kOperation:
      return BrokenStatus("the attempt at ", name_, by);
    case GrantKind::kLock:
      break;
  }
  return BrokenStatus("", name_, by);
}

void Grant::Disown(std::string how) {
  if (!Valid()) return;
  std::optional<std::stop_source> to_fire;
  core_->WithGrants([&](GrantList&) {
    if (released() || broken_.load(std::memory_order_acquire)) return;
    broken_by_ = std::make_unique<const std::string>(std::move(how));
    broken_.store(true, std::memory_order_release);
    to_fire = lost_;
  });
  if (to_fire.has_value()) to_fire->request_stop();
}

absl::Status WhyNotGranted(const Call& call, const absl::StatusOr<Reply>& answer) {
  if (!answer.ok()) return answer.status();
  if (std::holds_alternative<LockGranted>(answer->result)) return absl::OkStatus();
  const std::string name = NameOf(call.operation());
  const bool is_election = std::holds_alternative<Campaign>(call.operation());
  if (const auto* held = std::get_if<LockHeld>(&answer->result)) {
    return HeldStatus(name, is_election, *held);
  }
  const auto* queued = std::get_if<LockQueued>(&answer->result);
  if (queued == nullptr) return RefusalStatus(*answer);
  return WaitTimedOutStatus(name, is_election, call.timeout(), *queued);
}

std::unique_ptr<Grant> MakeGrant(const SessionPtr& core, const Call& call, const Reply& granted) {
  const bool is_election = std::holds_alternative<Campaign>(call.operation());
  return std::make_unique<Grant>(core, is_election ? GrantKind::kElection : GrantKind::kLock,
                                 NameOf(call.operation()), std::get<LockGranted>(granted.result),
                                 call.answered_at());
}

std::vector<std::unique_ptr<Grant>> MakeGrants(const SessionPtr& core, const Call& call,
                                               const Reply& granted) {
  const auto& all = std::get<LockGranted>(granted.result);
  std::vector<std::unique_ptr<Grant>> grants;
  for (const LockInSet& lock : std::get<AcquireAll>(call.operation()).locks) {
    LockGranted one{.token = all.token, .fence = all.fence};
    if (grants.size() < all.fences.size()) one.fence = all.fences[grants.size()];
    grants.push_back(
        std::make_unique<Grant>(core, GrantKind::kLock, lock.name, one, call.answered_at()));
  }
  return grants;
}

// ---- GrantList

void GrantList::Add(Grant* grant) {
  grant->next_ = first_;
  if (first_ != nullptr) first_->previous_ = grant;
  first_ = grant;
  // The grant may have been revoked before its reply arrived, so check the remembered breaks. Only
  // a break with a revision above the grant's token can match.
  for (auto it = breaks_.rbegin(); it != breaks_.rend() && it->revision > grant->token(); ++it) {
    if (Matches(it->lost, *grant)) return MarkBroken(it->lost, *grant);
  }
}

void GrantList::MarkBroken(const LockLostEvent& lost, Grant& grant) {
  grant.CountLoss(Loss::kRevoked);
  grant.broken_by_ = std::make_unique<const std::string>(lost.by);
  grant.broken_.store(true, std::memory_order_release);
}

void GrantList::Remove(Grant* grant) {
  Require(grant->previous_ != nullptr || first_ == grant, "a grant is removed from its own list");
  (grant->previous_ != nullptr ? grant->previous_->next_ : first_) = grant->next_;
  if (grant->next_ != nullptr) grant->next_->previous_ = grant->previous_;
}

bool GrantList::Matches(const LockLostEvent& lost, const Grant& grant) {
  // The locks of a set share a token, so their names must match too. Other grants match by token
  // alone: an attempt's name() is only part of its full key.
  return grant.token() == lost.token &&
         (grant.kind() != GrantKind::kLock || grant.name() == lost.name);
}

std::vector<std::stop_source> GrantList::Break(Revision revision, const LockLostEvent& lost,
                                               const Sequences& sequences) {
  std::vector<std::stop_source> to_fire;
  for (Grant* grant = first_; grant != nullptr; grant = grant->next_) {
    if (!Matches(lost, *grant)) continue;
    MarkBroken(lost, *grant);
    if (grant->lost_.has_value()) to_fire.push_back(*grant->lost_);
  }
  breaks_.push_back({revision, lost, sequences.last()});
  while (delayed_grants_ == 0 && breaks_.size() > kBreaksMin &&
         breaks_.front().sent_through <= sequences.through()) {
    breaks_.pop_front();
  }
  return to_fire;
}

void GrantList::CountLosses(Loss loss) const {
  for (const Grant* grant = first_; grant != nullptr; grant = grant->next_) grant->CountLoss(loss);
}

std::vector<std::stop_source> GrantList::LoseAll() {
  all_lost_ = true;
  std::vector<std::stop_source> holders;
  for (const Grant* grant = first_; grant != nullptr; grant = grant->next_) {
    if (grant->lost_.has_value() && !grant->released()) holders.push_back(*grant->lost_);
  }
  return holders;
}

}  // namespace tenure::client_internal
