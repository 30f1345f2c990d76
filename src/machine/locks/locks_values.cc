// Shared values: their changes, and their bytes in the quotas.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/require.h"
#include "machine/locks/locks.h"

namespace tenure::machine {
namespace {

std::int64_t QuotaBytesOfValue(const Lock& value) {
  return kRecordBytes + static_cast<std::int64_t>(value.name.size() + value.value()->bytes.size());
}

}  // namespace

void Locks::Write(Lock& value, const std::string* bytes, const Session& writer) {
  core_->Touch(value);
  table_.Use(value);
  std::unique_ptr<ValueRecord>& record = value.history->value;
  Require(bytes != nullptr || record != nullptr, "an erased value was present");
  if (record != nullptr) CountValue(value, -1);
  Change change{.revision = core_->Raise(), .session = writer.id, .label = writer.label};
  core_->hash.AddBytes(value.name);
  if (bytes == nullptr) {
    change.kind = ChangeKind::kReleased;
    change.token = std::exchange(record, nullptr)->revision;
  } else {
    change.kind = ChangeKind::kValue;
    change.token = change.revision;
    change.value = *bytes;
    core_->hash.AddBytes(*bytes);
    std::string client = record == nullptr ? writer.client : record->client;
    record = std::make_unique<ValueRecord>(
        ValueRecord{*bytes, change.revision, writer.id, writer.label, std::move(client)});
    CountValue(value, 1);
  }
  Record(value, std::move(change));
}

void Locks::CountValue(const Lock& value, std::int64_t sign) {
  const std::int64_t bytes = sign * QuotaBytesOfValue(value);
  value_bytes_ += static_cast<std::uint64_t>(bytes);
  if (!core_->quotas.any()) return;
  core_->quotas.CountName(value.name, &Quota::bytes, bytes);
  core_->quotas.CountClient(value.value()->client, &Quota::bytes, bytes);
}

void Locks::RecountValuesInQuotas(absl::Span<const QuotaUse> known) {
  Quotas& quotas = core_->quotas;
  std::vector<const Quota*> unknown;
  for (const Quota& quota : quotas.all) {
    if (quota.of_names && UseOfPrefix(known, quota) == nullptr) unknown.push_back(&quota);
  }
  table_.ForEachAfter({ObjectKind::kValue, ""}, [&](const Lock& value) {
    if (value.value() == nullptr) return true;
    const std::int64_t bytes = QuotaBytesOfValue(value);
    quotas.CountClient(value.value()->client, &Quota::bytes, bytes);
    for (const Quota* const quota : unknown) {
      if (Covers(*quota, value.name)) quotas.CountFor(*quota, &Quota::bytes, bytes);
    }
    return true;
  });
}

}  // namespace tenure::machine
