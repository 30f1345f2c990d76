#include "tests/sim/facts.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "machine/state_hash.h"

namespace tenure::sim {

EntryFact FactOf(const raft::Entry& entry) {
  machine::StateHash hash;
  hash.Add(entry.index);
  hash.Add(entry.term);
  hash.Add(static_cast<std::uint64_t>(entry.kind));
  hash.AddSigned(entry.stamp_ns);
  if (entry.payload != nullptr) hash.AddBytes(*entry.payload);
  if (entry.configuration != nullptr) {
    for (const auto* half : {&entry.configuration->voters, &entry.configuration->voters_outgoing,
                             &entry.configuration->learners}) {
      hash.Add(half->size());
      for (const raft::Server& server : *half) {
        hash.AddBytes(server.id.name);
        hash.Add(server.id.incarnation);
      }
    }
  }
  return {entry.index,  entry.term,
          entry.kind,   entry.stamp_ns,
          hash.value(), entry.kind == raft::EntryKind::kCommands && entry.payload_bytes() > 0};
}

void LogFact::Recover(const Recovered& recovered) {
  *this = {};
  base_ = {recovered.trimmed_through, recovered.trimmed_term, recovered.trimmed_stamp_ns};
  snapshot_index_ = recovered.snapshot.index;
  hard_state_ = recovered.hard_state;
  for (const raft::Entry& entry : recovered.entries) entries_.push_back(FactOf(entry));
}

void LogFact::Apply(const raft::WriteBatch& batch) {
  if (batch.hard_state.has_value()) hard_state_ = *batch.hard_state;
  if (batch.chunk.has_value() && batch.chunk->data != nullptr) {
    std::uint64_t& bytes = chunks_[batch.chunk->index];
    bytes = std::max(bytes, batch.chunk->offset + batch.chunk->data->size());
  }
  if (batch.snapshot.has_value()) {
    if (ReplacedBy(*batch.snapshot)) {
      entries_.clear();
      base_ = {batch.snapshot->index, batch.snapshot->term, batch.snapshot->stamp_ns};
    }
    snapshot_index_ = batch.snapshot->index;
  }
  if (batch.truncate_from > 0) {
    while (!entries_.empty() && entries_.back().index >= batch.truncate_from) entries_.pop_back();
  }
  for (const raft::Entry& entry : batch.entries) entries_.push_back(FactOf(entry));
  while (!entries_.empty() && entries_.front().index <= batch.trim_through) {
    base_ = {entries_.front().index, entries_.front().term, entries_.front().stamp_ns};
    entries_.pop_front();
  }
}

std::optional<LogFact::Place> LogFact::PlaceAt(Index index) const {
  if (const EntryFact* entry = At(index)) return Place{entry->index, entry->term, entry->stamp_ns};
  if (index == base_.index) return base_;
  return std::nullopt;
}

bool LogFact::ReplacedBy(const raft::SnapshotInfo& snapshot) const {
  const std::optional<Place> own = PlaceAt(snapshot.index);
  return !own.has_value() || own->term != snapshot.term;
}

std::uint64_t LogFact::BytesOf(Index snapshot) const {
  const auto it = chunks_.find(snapshot);
  return it == chunks_.end() ? 0 : it->second;
}

std::shared_ptr<const raft::Configuration> ClusterFacts::ConfigurationAt(Index index) const {
  std::shared_ptr<const raft::Configuration> found;
  for (const auto& [since, configuration] : configurations) {
    if (since <= index) found = configuration;
  }
  return found;
}

void ClusterFacts::Raise(Index index, std::uint32_t version) {
  if (version <= machine_version) return;
  machine_version = version;
  raises.emplace_back(index, version);
}

bool Facts::Lost(const MemberId& id) const {
  const auto it = latest.find(id.name);
  return it != latest.end() && it->second != id;
}

bool Facts::RecordRecovery(const IncarnationFacts& kept, const ClusterId& next) {
  if (clusters.contains(next)) return false;
  const ClusterFacts& earlier = clusters[kept.cluster];
  ClusterFacts facts;
  facts.from = kept.cluster;
  facts.began = kept.written.last_index() + 1;
  const auto has = [&kept, &earlier](Index index) {
    const EntryFact* own = kept.written.At(index);
    return own != nullptr ? *own == earlier.committed[index - 1].entry
                          : kept.written.Trimmed(index);
  };
  while (facts.inherited < earlier.last_committed() && has(facts.inherited + 1)) ++facts.inherited;
  const auto first = [&facts](const auto& all) {
    return all.begin() + static_cast<std::ptrdiff_t>(std::min(facts.inherited, all.size()));
  };
  facts.committed.assign(earlier.committed.begin(), first(earlier.committed));
  facts.applied.assign(earlier.applied.begin(), first(earlier.applied));
  for (const auto& configuration : earlier.configurations) {
    if (configuration.first <= facts.inherited) facts.configurations.push_back(configuration);
  }
  for (const auto& raise : earlier.raises) {
    if (raise.first <= facts.inherited) facts.Raise(raise.first, raise.second);
  }
  clusters.emplace(next, std::move(facts));
  return true;
}

Revision Facts::OriginOf(Revision given) const {
  auto after = beginnings.upper_bound(given);
  while (after != beginnings.begin()) {
    --after;
    if (clusters.at(after->second).from.empty()) return after->first;
  }
  return 0;
}

const ClusterFacts* Facts::Newest() const {
  return beginnings.empty() ? nullptr : &clusters.at(beginnings.rbegin()->second);
}

}  // namespace tenure::sim
