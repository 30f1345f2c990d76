#include "backends/etcd/rules/value_writes.h"

#include <string>
#include <utility>

#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"
#include "protocol/value_rules.h"

namespace tenure::etcd {

Decision DecideWrite(const WriteValue& write, const Facts& facts) {
  Txn txn;
  if (const Hold& held = write.if_held; !held.name.empty()) {
    const Queue& lock = *facts.queues.at(1);
    const Claim* const hold = lock.HolderCreatedAt(facts.scales.EtcdRevisionOf(held.token));
    if (hold == nullptr) return Answer(facts, Refusal(ReplyCode::kNotHeld, HoldEndedText(held)));
    if (hold->mode != LockMode::kExclusive)
      return Answer(facts, Refusal(ReplyCode::kConflict, NotExclusiveText(held)));
    // A Downgrade modifies the holder's key too, and keeps its creation.
    txn.compare.push_back(ModifiedAt(lock.keys().Holder(hold->id), hold->modified));
  }
  const Queue& queue = *facts.queues.at(0);
  const std::string key = queue.keys().value();
  EtcdRevision modified = queue.value().has_value() ? queue.value()->modified : 0;
  // Unless the value was read, the caller's revision is the best guess.
  if (!facts.fresh && write.if_revision > facts.scales.base)
    modified = facts.scales.EtcdRevisionOf(write.if_revision);
  const Revision revision = modified == 0 ? 0 : facts.scales.RevisionOf(modified);
  if (write.compares_revision && write.if_revision != revision)
    return Answer(facts, Refusal(ReplyCode::kMismatch, OtherRevisionText(write, revision)));
  if (write.erases && modified == 0) return Answer(facts, ValueWritten{});
  // A full database erases without a receipt. Then only this compare stops a late copy.
  if (write.compares_revision || write.erases) txn.compare.push_back(ModifiedAt(key, modified));
  const Value value{{}, write.bytes, facts.caller.session, facts.caller.label};
  txn.success.push_back(write.erases ? Erase(key) : Write(key, Encode(value)));
  return Commit(std::move(txn), ValueWritten{});
}

}  // namespace tenure::etcd
