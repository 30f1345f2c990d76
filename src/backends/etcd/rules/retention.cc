#include "backends/etcd/rules/retention.h"

#include <algorithm>
#include <string>
#include <utility>

#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"

namespace tenure::etcd {
namespace {

// A new leader adds an election timeout to each lease, and etcd allows 50 s for that.
constexpr std::int64_t kRefillExtraS = 60;
// Each of two readings of the clock is rounded to whole seconds.
constexpr std::int64_t kRoundingS = 2;
constexpr std::int64_t kRetentionMaxS = 9'000'000'000;

void RequireSameRecord(const Queue& queue, Txn& txn) {
  const EtcdRevision modified = queue.record().has_value() ? queue.record()->modified : 0;
  txn.compare.push_back(ModifiedAt(queue.keys().record(), modified));
}

}  // namespace

std::optional<ClockState> AdvanceClock(ClockState state, std::int64_t remaining_s) {
  if (remaining_s <= 0 || remaining_s > kClockLeaseS + kRefillExtraS) return std::nullopt;
  if (remaining_s < state.remaining_s) state.time_s += state.remaining_s - remaining_s;
  state.remaining_s = remaining_s;
  return state;
}

const Record* LiveRecord(const Queue& queue, const Scales& scales) {
  if (!queue.record().has_value()) return nullptr;
  const Record& record = *queue.record();
  const bool expired =
      record.settled && record.expires_s <= scales.clock_min_s && queue.AnyClaim() == nullptr;
  return expired ? nullptr : &record;
}

void WriteRecord(const KeySpace& keys, const Scales& scales, const Queue& queue, Record record,
                 Txn& txn) {
  RequireSameRecord(queue, txn);
  record.expires_s = scales.clock_max_s + std::min(record.retention_s, kRetentionMaxS) + kRoundingS;
  txn.success.push_back(Write(queue.keys().record(), Encode(record)));
  const std::optional<Record>& earlier = queue.record();
  if (earlier.has_value() && earlier->expires_s == record.expires_s) return;
  if (earlier.has_value())
    txn.success.push_back(Erase(keys.Expiry(earlier->expires_s, queue.name())));
  txn.success.push_back(Write(keys.Expiry(record.expires_s, queue.name()), Encode(queue.name())));
}

void EraseRecord(const KeySpace& keys, const Queue& queue, Txn& txn) {
  RequireSameRecord(queue, txn);
  txn.compare.push_back(NoneCreatedAfter(queue.keys().waiters(), 0));
  txn.success.push_back(Erase(queue.keys().record()));
  txn.success.push_back(Erase(keys.Expiry(queue.record()->expires_s, queue.name())));
}

Txn Sweep(const KeySpace& keys, const Scales& scales, const KeyValue& entry, const Queue& queue) {
  Txn txn;
  if (!queue.record().has_value() ||
      keys.Expiry(queue.record()->expires_s, queue.name()) != entry.key) {
    txn.compare.push_back(ModifiedAt(entry.key, entry.mod_revision));
    txn.success.push_back(Erase(entry.key));
  } else if (LiveRecord(queue, scales) == nullptr) {
    EraseRecord(keys, queue, txn);
  } else {
    // Somebody waits, an attempt runs, or its session has ended without a word. In the last case
    // the retention begins now.
    Record record = *queue.record();
    record.settled = queue.holders().empty();
    WriteRecord(keys, scales, queue, std::move(record), txn);
  }
  return txn;
}

}  // namespace tenure::etcd
