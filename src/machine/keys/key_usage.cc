#include "machine/keys/key_usage.h"

#include "machine/quotas.h"

namespace tenure::machine {
namespace {

void AddTo(KeyUsage::Sum& sum, const KeyUsage::Sum& key, std::int64_t sign) {
  const auto factor = static_cast<std::uint64_t>(sign);  // -1 wraps around, and so subtracts
  sum.keys += factor * key.keys;
  sum.outcome_bytes += factor * key.outcome_bytes;
  sum.name_bytes += factor * key.name_bytes;
  sum.client_bytes += factor * key.client_bytes;
}

void AddTo(KeyUsage::Sums& sums, absl::string_view name, const KeyUsage::Sum& key,
           std::int64_t sign) {
  auto sum = sums.find(name);
  if (sum == sums.end()) sum = sums.try_emplace(std::string(name)).first;
  AddTo(sum->second, key, sign);
  if (sum->second.keys == 0) sums.erase(sum);
}

}  // namespace

std::int64_t KeyUsage::Sum::QuotaBytes(std::uint32_t version) const {
  const bool whole = version >= kWholeRecordsVersion;
  return static_cast<std::int64_t>(whole ? memory_bytes() - client_bytes : outcome_bytes);
}

std::uint64_t KeyUsage::Sum::memory_bytes() const {
  return keys * kRecordBytes + outcome_bytes + name_bytes + client_bytes;
}

KeyUsage::Sum KeyUsage::Of(const Lock& key) {
  const KeyRecord& record = *key.key();
  const std::size_t scope_and_key = key.name.size() - 1;  // without the separating NUL
  return {1, record.point.size() + record.response.size(),
          scope_and_key + record.fingerprint.size(),
          record.client.size() + record.finished_by.size()};
}

void KeyUsage::Count(const Lock& key, std::int64_t sign) {
  const Sum sum = Of(key);
  AddTo(total_, sum, sign);
  AddTo(by_scope_, key.scope(), sum, sign);
  if (!key.key()->client.empty()) AddTo(by_client_, key.key()->client, sum, sign);
}

}  // namespace tenure::machine
