#include "backends/etcd/backend/retention_clock.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/rules/retention.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"

namespace tenure::etcd {

bool RetentionClock::IsYoungerThan(absl::Duration age) const {
  return reading_.has_value() && !context_.loop.Now().Reached(reading_->asked_at + age);
}

void RetentionClock::Fill(Scales& scales) const {
  if (!reading_.has_value()) return;
  scales.clock_min_s = reading_->stored_s;
  scales.clock_max_s =
      reading_->counted_s + CeilSeconds(context_.loop.Now().HolderElapsedNs(reading_->asked_at));
}

bool RetentionClock::MayHaveExpired(const Queue& queue) const {
  Scales scales;
  Fill(scales);
  const std::optional<Record>& record = queue.record();
  return record.has_value() && record->settled && record->expires_s > scales.clock_min_s &&
         record->expires_s <= scales.clock_max_s;
}

Task<absl::Status> RetentionClock::Read(absl::Duration age_max, RetryState& retry) {
  if (IsYoungerThan(age_max)) co_return absl::OkStatus();
  const std::unique_ptr<KeyedMutex::Turn> turn = readers_.Enter({"reading"});
  co_await turn->Begin();
  // A write of the clock leaves the caller's own command in no doubt.
  RetryState own{retry.wanted};
  Backoff pauses = context_.client.NewBackoff();
  for (int failures = 0; !IsYoungerThan(age_max); ++failures) {
    if (failures > 0) co_await Sleep(context_.loop, pauses.Next());
    const absl::StatusOr<bool> read = co_await TryToRead(own);
    if (!read.ok() || *read) co_return read.status();
  }
  co_return absl::OkStatus();
}

Task<absl::StatusOr<bool>> RetentionClock::TryToRead(RetryState& retry) {
  Client& client = context_.client;
  const std::string key = context_.keys.clock();
  const Instant asked_at = context_.loop.Now();
  const Txn read{.success = {etcd::Read({key})}};
  const absl::StatusOr<TxnResponse> before = co_await client.Run(read, retry);
  if (!before.ok()) co_return before.status();
  const KeyValue* const stored = FirstKey(*before, 0);
  const ClockState state = stored == nullptr ? ClockState() : ValueOf<ClockState>(*stored);
  absl::StatusOr<LeaseResponse> lease = LeaseResponse{.ttl_s = -1};
  if (state.clock_lease != 0)
    lease = co_await client.AskLease(Method::kLeaseTimeToLive, state.clock_lease, retry);
  if (!lease.ok() && !absl::IsNotFound(lease.status())) co_return lease.status();
  // There is no lease at first, and after an operator revoked it. 0.2.0 creates one that is too
  // long.
  if (!lease.ok() || lease->ttl_s < 0 || lease->granted_ttl_s > kClockLeaseS) {
    const absl::Status started = co_await Start(state, retry);
    if (!started.ok()) co_return started;
    co_return false;
  }

  // Only the leader of one term counts a lease down steadily. A deposed one goes on counting.
  const absl::StatusOr<TxnResponse> after = co_await client.Run(read, retry);
  if (!after.ok()) co_return after.status();
  const std::uint64_t term = before->header.raft_term;
  std::optional<ClockState> next = AdvanceClock(state, lease->ttl_s);
  if (!next.has_value() || lease->header.raft_term != term || after->header.raft_term != term)
    co_return false;
  next->term = term;

  // Records expire only by stored time, because a new leader takes away the rest.
  Reading reading{state.time_s, next->time_s, asked_at};
  if (state.term != term || state.remaining_s != next->remaining_s) {
    const absl::StatusOr<TxnResponse> written = co_await client.Run(Storing(*next), retry);
    const bool succeeded = written.ok() && written->succeeded;
    // Until the key has this term, a late reading of an earlier one can add any amount of time.
    if (!succeeded && state.term != term) {
      if (!written.ok()) co_return written.status();
      co_return false;
    }
    if (succeeded) {
      reading.stored_s = next->time_s;
    } else if (const KeyValue* const newer = written.ok() ? FirstKey(*written, 0) : nullptr) {
      reading.stored_s = std::min(ValueOf<ClockState>(*newer).time_s, next->time_s);
    }
  }
  reading_ = reading;
  co_return true;
}

Task<absl::Status> RetentionClock::Start(ClockState state, RetryState& retry) {
  const absl::StatusOr<LeaseResponse> lease =
      co_await context_.client.GrantLease(kClockLeaseS, retry);
  if (!lease.ok()) co_return lease.status();
  const LeaseId former = std::exchange(state.clock_lease, lease->id);
  state.remaining_s = 0;  // the first answer adds no time
  state.term = 0;
  const absl::StatusOr<TxnResponse> written = co_await context_.client.Run(Storing(state), retry);
  // Neither lease would ever expire. A write that is still under way can set neither of them.
  const KeyValue* const other =
      written.ok() && !written->succeeded ? FirstKey(*written, 0) : nullptr;
  const bool stored = other != nullptr ? ValueOf<ClockState>(*other).clock_lease == lease->id
                                       : written.ok() && written->succeeded;
  const LeaseId unused = stored ? former : lease->id;
  if (unused != 0 && (written.ok() || retry.unresolved == 0)) {
    const absl::StatusOr<LeaseResponse> revoked =
        co_await context_.client.AskLease(Method::kLeaseRevoke, unused, retry);
    revoked.IgnoreError();  // it has no keys
  }
  co_return written.status();
}

Txn RetentionClock::Storing(const ClockState& state) const {
  const std::string key = context_.keys.clock();
  return {{ModifiedAt(key, state.modified)}, {Write(key, Encode(state))}, {etcd::Read({key})}};
}

}  // namespace tenure::etcd
