#include "backends/etcd/rules/describe.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "backends/etcd/rules/retention.h"
#include "tenure/command.h"

namespace tenure::etcd {
namespace {

constexpr std::size_t kWaitersShown = 100;

// The time from one wall clock's reading to another's, but not below 0.
std::int64_t BetweenNs(std::int64_t from_unix_ms, std::int64_t to_unix_ms) {
  const absl::Duration between = absl::Milliseconds(to_unix_ms) - absl::Milliseconds(from_unix_ms);
  return absl::ToInt64Nanoseconds(std::max(between, absl::ZeroDuration()));
}

std::int64_t AgeNs(const Claim& claim, const Scales& scales) {
  return claim.since_unix_ms == 0 ? 0 : BetweenNs(claim.since_unix_ms, scales.unix_ms);
}

SessionId SessionOf(const Claim& claim, const Scales& scales) {
  return claim.session != 0 ? claim.session : scales.RevisionOf(claim.created);
}

// The first waiters in their order. The chosen and other etcd clients have tickets, and come first.
std::vector<const Claim*> FirstWaiters(const Queue& queue) {
  const std::vector<const Claim*> holders = queue.AllHolders();
  std::vector<const Claim*> first;
  for (const auto& [id, chosen] : queue.chosen()) first.push_back(&chosen);
  for (const auto& [created, foreigner] : queue.foreigners()) {
    if (holders.empty() || holders[0] != &foreigner) first.push_back(&foreigner);
  }
  std::ranges::sort(first, {}, &Claim::created);
  first.resize(std::min(first.size(), kWaitersShown));
  for (const auto& [rank, waiter] : queue.waiters()) {
    if (first.size() == kWaitersShown) break;
    first.push_back(&waiter);
  }
  return first;
}

BreakRecord DescribeBreak(const Queue& queue, const Scales& scales) {
  if (!queue.last_break().has_value()) return {};
  const LastBreak& last = *queue.last_break();
  return {scales.RevisionOf(last.modified),          last.token, last.session, last.label, last.by,
          BetweenNs(last.at_unix_ms, scales.unix_ms)};
}

std::int64_t ExpiresInNs(const Record& record, const Scales& scales) {
  const absl::Duration left = absl::Seconds(record.expires_s) - absl::Seconds(scales.clock_max_s);
  return absl::ToInt64Nanoseconds(std::max(left, absl::ZeroDuration()));
}

}  // namespace

LockHolder DescribeHold(const Claim& hold, const Scales& scales) {
  return {SessionOf(hold, scales),
          scales.RevisionOf(hold.created),
          hold.label,
          hold.value,
          AgeNs(hold, scales),
          hold.owner,
          hold.permits};
}

LockHolder DescribeHolder(const Queue& queue, const Scales& scales) {
  if (const std::optional<Value>& value = queue.value())
    return {value->writer, scales.RevisionOf(value->modified), value->label, value->bytes};
  const std::vector<const Claim*> holders = queue.AllHolders();
  return holders.empty() ? LockHolder() : DescribeHold(*holders[0], scales);
}

std::int64_t DelayLeftNs(const Queue& queue, const Scales& scales) {
  if (!queue.IsDelayed()) return 0;
  const Delay& delay = *queue.delay();
  return std::max<std::int64_t>(
      1, delay.lease == 0 ? delay.delay_ns : BetweenNs(scales.unix_ms, delay.ends_unix_ms));
}

Revision DelayToken(const Queue& queue, const Scales& scales) {
  // The grant has created the key. No holder of this name has the revision after it, so a repeated
  // break of the lost holder does not end the delay.
  return queue.IsDelayed() ? scales.RevisionOf(queue.delay()->created + 1) : 0;
}

AttemptInProgress DescribeAttempt(const Queue& queue, const Scales& scales) {
  auto progress = DescribeObstacle<AttemptInProgress>(queue, scales);
  progress.ahead = queue.Waiting();
  if (queue.holders().empty()) return progress;
  const Claim& hold = queue.holders().begin()->second;
  if (hold.ends_unix_ms != 0)
    progress.ends_in_ns = hold.overdue ? 0 : BetweenNs(scales.unix_ms, hold.ends_unix_ms);
  return progress;
}

OperationDone DescribeOutcome(const Record& record, const Scales& scales) {
  return {record.failed, record.response, ExpiresInNs(record, scales)};
}

LockDescription DescribeLock(const Queue& queue, const Scales& scales, bool whole) {
  LockDescription lock{queue.name().name, DescribeHolder(queue, scales), queue.Waiting()};
  lock.delay_left_ns = DelayLeftNs(queue, scales);
  lock.delay = DelayToken(queue, scales);
  if (const Claim* const any = queue.AnyClaim()) lock.total = any->total;
  for (const Claim* hold : queue.AllHolders()) {
    if (hold->mode == LockMode::kExclusive) {
      lock.holds = hold->owner.empty() ? 0 : 1 + hold->more_holds;
      continue;
    }
    ++lock.shares;
    lock.permits += hold->permits;
    if (whole && lock.sharers.size() < kWaitersShown)
      lock.sharers.push_back(DescribeHold(*hold, scales));
  }
  if (!whole) return lock;
  lock.broken = DescribeBreak(queue, scales);
  for (const Claim* waiter : FirstWaiters(queue)) {
    lock.waiters.push_back({SessionOf(*waiter, scales), waiter->label, AgeNs(*waiter, scales),
                            waiter->mode, waiter->permits, waiter->owner, waiter->value});
  }
  return lock;
}

ElectionDescription DescribeElection(const Queue& queue, const Scales& scales, bool whole) {
  ElectionDescription election{queue.name().name, DescribeHolder(queue, scales), queue.Waiting()};
  if (!whole) return election;
  election.broken = DescribeBreak(queue, scales);
  for (const Claim* waiter : FirstWaiters(queue)) {
    election.candidates.push_back({SessionOf(*waiter, scales), waiter->id.sequence, waiter->label,
                                   waiter->value, std::min(waiter->priority, kPriorityMax),
                                   AgeNs(*waiter, scales)});
  }
  return election;
}

OperationDescription DescribeOperation(const Queue& queue, const Scales& scales, bool whole) {
  OperationDescription out{queue.name().scope, queue.name().name};
  const Record* const record = LiveRecord(queue, scales);
  if (record == nullptr) return out;
  const Claim* const hold = queue.holders().empty() ? nullptr : &queue.holders().begin()->second;
  if (record->done) {
    out.state = record->failed ? OperationState::kFailed : OperationState::kDone;
  } else {
    const bool running = hold != nullptr && !hold->overdue;
    out.state = running ? OperationState::kInProgress : OperationState::kClaimable;
  }
  AttemptInProgress attempt = DescribeAttempt(queue, scales);
  out.holder = std::move(attempt.holder);
  out.attempts = record->attempts;
  out.ends_in_ns = attempt.ends_in_ns;
  out.waiting = attempt.ahead;
  if (hold == nullptr) {
    out.expires_in_ns = ExpiresInNs(*record, scales);
  } else {
    out.lock = hold->lock;
  }
  out.finished_by = record->finished_by;
  out.finished_unix_ms = record->finished_unix_ms;
  if (!whole) return out;
  out.fingerprint = record->fingerprint;
  out.point = record->point;
  out.response = record->response;
  out.broken = DescribeBreak(queue, scales);
  return out;
}

void DescribeEtcd(const Header& header, const MemberListResponse& members,
                  const StatusResponse& own, ClusterStatus& status) {
  status.cluster.high = header.cluster_id;
  status.term = header.raft_term;
  status.commit = own.raft_index;
  status.applied = own.raft_applied_index;
  status.version = own.version.empty() ? "etcd" : "etcd " + own.version;
  status.data_format = kFormat;
  status.answered_by = {"etcd", header.member_id};
  status.leader = {"unknown", own.leader};  // there is one, because the read was answered
  const std::uint64_t answering =
      own.header.member_id != 0 ? own.header.member_id : header.member_id;
  for (const EtcdMember& member : members.members) {
    const MemberId id{member.name, member.id};
    const bool leads = member.id == own.leader, answers = member.id == answering;
    if (leads) status.leader = id;
    if (answers) status.answered_by = id;
    // A member does not say whether the others run.
    const char* const role = leads                         ? "leader"
                             : !answers || own.leader == 0 ? "unknown"
                                                           : "follower";
    status.members.push_back({id, absl::StrJoin(member.client_urls, ","),
                              member.is_learner ? "learner" : role, leads || answers,
                              answers ? own.raft_applied_index : 0});
  }
  if (own.errors.empty()) return;
  status.not_ready = status.message = "etcd reports: " + absl::StrJoin(own.errors, "; ");
  status.conditions.push_back({.message = status.message});
}

}  // namespace tenure::etcd
