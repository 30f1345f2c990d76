// Idempotency keys: attempts with or without a lock, their deadlines, and the expiry of keys.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "machine/locks/locks.h"

namespace tenure::machine {

std::string KeyName(absl::string_view scope, absl::string_view key) {
  return absl::StrCat(scope, absl::string_view("\0", 1), key);
}

Lock* Locks::FindKey(const std::string& name) {
  Lock* key = table_.Find({ObjectKind::kOperation, name});
  if (key == nullptr) key = UnpackKey(name);
  if (key == nullptr || !reads_.Expired(*key->key())) return key;
  std::uint64_t steps = kStepsPerCommand;
  Expire(*key, steps);
  return table_.Find({ObjectKind::kOperation, name});  // Expire() keeps a key that has waiters
}

Lock* Locks::UnpackKey(absl::string_view name) {
  Lock* const key = table_.Unpack(name);
  if (key != nullptr) expiries_.Add(key->key()->expires_ns, key->key()->expiry, key);
  return key;
}

void Locks::PackUnusedKeys() {
  table_.PackUnused(
      [this](const Lock& key) { expiries_.Remove(key.key()->expires_ns, key.key()->expiry); });
}

const KeyRecord* Locks::PackedOutcome(const WantedKey& wanted) const {
  const PackedKey* const packed = table_.packed().Find(wanted.name);
  if (packed == nullptr) return nullptr;
  const KeyRecord& record = *table_.View(*packed).key();
  const bool replays =
      record.done && record.fingerprint == wanted.fingerprint && !reads_.Expired(record);
  return replays ? &record : nullptr;
}

Lock* Locks::CreateKey(const WantedKey& wanted, const Session& by) {
  Lock* const key = table_.Create({ObjectKind::kOperation, wanted.name});
  key->history->key = std::make_unique<KeyRecord>();
  key->key()->fingerprint = wanted.fingerprint;
  key->key()->client = by.client;
  CountKey(*key, 1);
  return key;
}

void Locks::StartAttempt(Lock& key, std::int64_t attempt_ns) {
  ClearExpiry(key);
  ++key.key()->attempts;
  SetDeadline(key, attempt_ns);
}

void Locks::SetDeadline(Lock& key, std::int64_t attempt_ns) {
  core_->Touch(key);
  ClearDeadline(key);
  KeyRecord& record = *key.key();
  record.attempt_ns = attempt_ns;
  record.deadline_ns = SaturatingAdd(core_->now_ns, attempt_ns);
  if (record.deadline_ns != kWaitForever) {
    timers_.Add(record.deadline_ns, key.held.token, {nullptr, &key});
  }
  core_->hash.AddSigned(record.deadline_ns);
}

void Locks::ClearDeadline(Lock& key) {
  KeyRecord& record = *key.key();
  timers_.Remove(record.deadline_ns, key.held.token);
  record.deadline_ns = kWaitForever;
  record.overdue = false;
}

void Locks::SetExpiry(Lock& key) {
  KeyRecord& record = *key.key();
  record.expires_ns = SaturatingAdd(core_->now_ns, record.retention_ns);
  record.expiry = core_->Raise();
  expiries_.Add(record.expires_ns, record.expiry, &key);
  table_.MayPack(key);
}

void Locks::ClearExpiry(Lock& key) {
  KeyRecord& record = *key.key();
  expiries_.Remove(record.expires_ns, record.expiry);
  record.expires_ns = kWaitForever;
}

void Locks::ExtendRetention(Lock& key, std::int64_t retention_ns) {
  KeyRecord& record = *key.key();
  if (retention_ns <= record.retention_ns) return;
  core_->Touch(key);
  record.retention_ns = retention_ns;
  if (record.expires_ns == kWaitForever) return;
  ClearExpiry(key);
  SetExpiry(key);
}

void Locks::MarkOverdue(Lock& key) {
  core_->Touch(key);
  core_->hash.Add(key.held.token);
  ClearDeadline(key);
  key.key()->overdue = true;
  GrantNext(key, core_->budget);
  // If the overdue attempt also holds a lock, that lock's first waiter may now take over, too.
  if (Lock* const with = key.key()->with) GrantNext(*with, core_->budget);
}

bool Locks::ExpireFirstDue() {
  const TimerOrder first = FirstExpiry();
  if (first == kNoTimer || first.first > core_->now_ns) return false;
  --core_->budget;
  Lock* const key = first == expiries_.first() ? expiries_.PopDue(core_->now_ns)->what
                                               : UnpackKey(table_.packed().first_to_expire());
  Expire(*key, core_->budget);
  return true;
}

void Locks::ExpireKeys() {
  while (core_->budget > 0 && ExpireFirstDue()) {
  }
}

void Locks::Expire(Lock& key, std::uint64_t& steps) {
  core_->Touch(key);
  for (const Waits* queue : {&key.queue, &key.history->observers}) {
    while (steps > 0 && !queue->empty() && (*queue->begin())->session->dead) {
      --steps;
      EndWait(queue->begin()->get());
    }
  }
  ClearExpiry(key);
  // A key with waiters gets a new expiry time instead of being removed: the waiters may still start
  // an attempt, or must be told the outcome.
  key.awaited() ? SetExpiry(key) : RemoveKey(key);
}

void Locks::CountKey(const Lock& key, std::int64_t sign) {
  key_usage_.Count(key, sign);
  if (!core_->quotas.any()) return;
  const std::int64_t bytes = sign * KeyUsage::Of(key).QuotaBytes(core_->version);
  core_->quotas.CountName(key.full_name(), &Quota::bytes, bytes);
  core_->quotas.CountClient(key.key()->client, &Quota::bytes, bytes);
}

void Locks::RecountKeysInQuotas(absl::Span<const QuotaUse> known) {
  Quotas& quotas = core_->quotas;
  for (const auto& [client, sum] : key_usage_.by_client()) {
    quotas.CountClient(client, &Quota::bytes, sum.QuotaBytes(core_->version));
  }
  for (const Quota& quota : quotas.all) {
    if (!quota.of_names) continue;
    const QuotaUse* const same = UseOfPrefix(known, quota);
    quotas.CountFor(quota, &Quota::bytes,
                    same == nullptr ? key_usage_.Under(quota.whose).QuotaBytes(core_->version)
                                    : static_cast<std::int64_t>(same->used.bytes));
  }
}

void Locks::Store(Lock& key, std::string KeyRecord::* field, const std::string& bytes) {
  CountKey(key, -1);
  key.key()->*field = bytes;
  CountKey(key, 1);
}

void Locks::RemoveKey(Lock& key) {
  core_->Touch(key);
  ClearExpiry(key);
  core_->hash.AddBytes(key.name);
  CountKey(key, -1);
  table_.EraseKey(key);
}

Locks::KeyState Locks::KeyStateOf(const Lock* key, absl::string_view fingerprint,
                                  const Lock* lock) {
  if (key == nullptr) return KeyState::kFree;
  const KeyRecord& record = *key->key();
  if (record.fingerprint != fingerprint) return KeyState::kConflict;
  if (record.done) return KeyState::kDone;
  // A key held by a dead session counts as free, even before clean-up releases it.
  const Session* const holder = key->held.session;
  const bool takes_over = lock != nullptr && record.with == lock;
  if (holder == nullptr || holder->dead || takes_over) return KeyState::kFree;
  return record.with == nullptr && record.overdue ? KeyState::kFree : KeyState::kConflict;
}

Locks::KeyState Locks::KeyStateOf(const WantedKey& wanted, const Lock& lock) const {
  const Lock* const key = table_.ViewKey(wanted.name);
  const bool gone = key != nullptr && reads_.Expired(*key->key()) && !key->awaited();
  return KeyStateOf(gone ? nullptr : key, wanted.fingerprint, &lock);
}

Lock& Locks::HoldBoth(Lock& lock, Session& session, Sequence begin, const std::string& value,
                      const WantedKey& wanted, std::int64_t attempt_ns, std::int64_t waited_ns) {
  Lock* key = FindKey(wanted.name);
  if (key == nullptr) key = CreateKey(wanted, session);
  EndOverdueAttempt(*key, session);
  core_->Touch(*key);
  KeyRecord& record = *key->key();
  record.retention_ns = wanted.retention_ns;
  core_->hash.AddBytes(record.fingerprint);
  core_->hash.AddSigned(record.retention_ns);

  const Revision token = core_->Raise();
  Hold(lock, session, begin, 0, LockRequest(AcquireLock{"", 0, value}), token, waited_ns);
  Hold(*key, session, begin, 1, {}, token, waited_ns);
  lock.MakeShares().attempt = key;
  record.with = &lock;
  StartAttempt(*key, attempt_ns);
  Record(lock, lock.held, token, ChangeKind::kGranted);
  return *key;
}

void Locks::GrantBoth(std::unique_ptr<Wait> wait) {
  DropClaim(*wait);
  // Keeps the key's current retention if it is longer, because another waiter may have asked for
  // it.
  if (const Lock* const key = FindKey(wait->key->name)) {
    wait->key->retention_ns = std::max(wait->key->retention_ns, key->key()->retention_ns);
  }
  NotifyStarted(HoldBoth(*wait->lock, *wait->session, wait->acquire, wait->value, *wait->key,
                         wait->attempt_ns, core_->now_ns - wait->queued_ns));
}

AttemptStarted Locks::StartedOf(const Lock& key) {
  return {key.held.token, key.key()->point, key.key()->attempts};
}

void Locks::NotifyStarted(const Lock& key) {
  const AttemptStarted started = StartedOf(key);
  Session& session = *key.held.session;
  sessions_->Notify(
      session, {session.id, started.token,
                AttemptStartedEvent{key.held.acquire, std::string(key.scope()), key.shown_name(),
                                    started.token, started.point, started.attempts}});
}

void Locks::NotifyOutcome(Wait* wait) {
  Session& session = *wait->session;
  const std::string name = wait->key != nullptr ? wait->key->name : wait->lock->name;
  const std::size_t end = name.find('\0');
  OperationEndedEvent event{wait->acquire, name.substr(0, end), name.substr(end + 1)};
  EndWait(wait);
  if (!session.dead) sessions_->Notify(session, {session.id, core_->Raise(), std::move(event)});
}

}  // namespace tenure::machine
