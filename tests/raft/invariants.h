// The properties in figure 3.2 of Ongaro's dissertation, and the core's further guarantees, as
// checks for random runs.
#ifndef TENURE_TESTS_RAFT_INVARIANTS_H_
#define TENURE_TESTS_RAFT_INVARIANTS_H_

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/raft/cluster.h"

namespace tenure::raft {

// Checks the safety properties. It is called for every step and every message.
class Invariants {
 public:
  explicit Invariants(Cluster* cluster) : cluster_(cluster) {}

  void OnRead(ReadId id) {
    read_index_min_[id] = committed_.empty() ? 0 : committed_.rbegin()->first;
  }

  void OnStep(Cluster::Node& node, const Output& out) {
    if (out.write.has_value()) OnWrite(node, *out.write);
    if (out.role_change.has_value()) OnRole(node, *out.role_change);
    for (const Entry& entry : out.committed) OnCommitted(node, entry);
    CheckLease(node);
    ASSERT_EQ(out.contradicted, 0u) << "a leader contradicts a committed entry";
    installs += out.install.has_value() && out.install->last;
    if (node.core->configuration().joint()) ++joint_steps;
    for (const ReadReady& ready : out.reads_ready) {
      ++reads_served;
      ASSERT_GE(ready.index, read_index_min_[ready.id]) << "a stale read on " << node.id().name;
      ASSERT_LE(ready.index, committed_.rbegin()->first);
    }
    Configuration& known = configuration_[node.id().name];
    if (known != node.core->configuration())
      configuration_before_[node.id().name] = std::exchange(known, node.core->configuration());
  }

  void OnSend(const Cluster::Node& node, const Message& message) {
    // A message may mention a term, grant a vote or acknowledge an entry only once that is durable.
    const Term durable = node.hard_state.term;
    if (const auto* m = std::get_if<VoteRequest>(&message)) {
      ASSERT_LE(m->term, m->pre_vote ? durable + 1 : durable);
    } else if (const auto* v = std::get_if<VoteResponse>(&message)) {
      ASSERT_LE(v->term, durable);
      if (v->granted && !v->pre_vote && v->term == durable) {
        ASSERT_FALSE(node.hard_state.vote.empty());
      }
    } else if (const auto* r = std::get_if<AppendResponse>(&message)) {
      ASSERT_LE(r->term, durable);
      // Checked only for the current term, because a later leader may have truncated the entries
      // that an older answer acknowledges.
      if (r->accepted && r->term == durable) {
        ASSERT_LE(r->match_index, node.disk.last_index());
      }
    } else if (const auto* t = std::get_if<TimeoutNow>(&message)) {
      ASSERT_EQ(t->term, durable);
      // A leader gives up its lease before it sends TimeoutNow.
      ASSERT_FALSE(node.core->HasLease(cluster_->now()));
    } else {
      ASSERT_LE(std::visit([](const auto& any) { return any.term; }, message), durable);
    }
  }
  void OnVote(const MemberId& voter, const MemberId& candidate, const VoteResponse& response) {
    if (!response.granted || response.pre_vote) return;
    auto [it, first] = votes_.try_emplace({voter.name, response.request_term}, candidate.name);
    ASSERT_EQ(it->second, candidate.name) << voter.name << " voted twice";
  }

  static bool Names(const std::vector<Server>& servers, const MemberId& id) {
    return std::any_of(servers.begin(), servers.end(),
                       [&id](const Server& server) { return server.id == id; });
  }
  static bool Names(const Configuration& c, const MemberId& id) {
    return Names(c.voters, id) || Names(c.voters_outgoing, id) || Names(c.learners, id);
  }

  Index committed() const { return committed_.empty() ? 0 : committed_.rbegin()->first; }
  int reads_served = 0;
  int leaders() const { return static_cast<int>(leaders_.size()); }
  Term last_led() const { return leaders_.empty() ? 0 : leaders_.rbegin()->first; }
  int trims = 0;
  int truncations = 0;
  int installs = 0;
  int joint_steps = 0;
  std::set<MemberId> lost;  // the members that may have been reported lost

 private:
  struct Known {
    Term term;
    Payload payload;
  };

  void OnWrite(Cluster::Node& node, const WriteBatch& batch) {
    for (const Entry& entry : batch.entries) {
      // Log matching, by induction: entries with equal index and term have the same payload and
      // follow an entry of the same term.
      const Term before = node.memory.TermAt(entry.index - 1);
      auto [it, first] =
          entries_.try_emplace({entry.index, entry.term}, std::pair(before, entry.payload));
      ASSERT_EQ(it->second.second, entry.payload) << "two entries at one index and term";
      if (before != 0) {
        ASSERT_EQ(it->second.first, before) << "logs do not match";
      }
      auto known = committed_.find(entry.index);
      if (known != committed_.end() && entry.term != known->second.term) {
        // A deposed leader can be younger than the entry, but not than its commit (figure 3.7).
        ASSERT_LT(entry.term, commit_term_[entry.index])
            << "a later term overwrote a committed entry";
      }
    }
    truncations += batch.truncate_from != 0;
    if (batch.truncate_from != 0) {
      ASSERT_GT(batch.truncate_from, node.committed) << "a committed entry was truncated";
    }
    trims += batch.trim_through != 0;
    if (batch.trim_through == 0 || batch.trim_through <= node.memory.snapshot.index) return;
    ASSERT_TRUE(node.options.trim_without_snapshot) << "trimmed entries that a restart needs";
    // The check below is only for leaders, because followers trim where their leader tells them.
    if (node.core->role() != Role::kLeader) return;
    for (auto& other : cluster_->nodes()) {
      if (!Names(node.core->configuration(), other->id())) continue;
      ASSERT_LE(batch.trim_through, other->disk.last_index())
          << "trimmed entries that another member lacks";
    }
  }

  void CheckLease(const Cluster::Node& node) const {
    if (!node.core.has_value() || !node.core->HasLease(cluster_->now())) return;
    ASSERT_EQ(node.core->term(), last_led()) << node.id().name << " has a lease, although "
                                             << leaders_.rbegin()->second << " was elected";
  }

  void OnRole(const Cluster::Node& node, const RoleChange& change) {
    if (change.role != Role::kLeader) return;
    auto [it, first] = leaders_.try_emplace(change.term, node.id().name);
    ASSERT_EQ(it->second, node.id().name) << "two leaders in term " << change.term;
    for (auto& other : cluster_->nodes()) CheckLease(*other);
    // Leader completeness: the leader has all entries that were committed in earlier terms.
    for (const auto& [index, known] : committed_) {
      if (index <= node.memory.trimmed_through || commit_term_[index] >= change.term) continue;
      ASSERT_EQ(node.memory.TermAt(index), known.term)
          << "a leader lacks committed entry " << index;
    }
  }

  void OnCommitted(const Cluster::Node& node, const Entry& entry) {
    auto [it, first] = committed_.try_emplace(entry.index, Known{entry.term, entry.payload});
    ASSERT_EQ(it->second.term, entry.term) << "different entries committed at " << entry.index;
    ASSERT_EQ(it->second.payload, entry.payload);
    if (!first) return;
    commit_term_[entry.index] = node.core->term();
    // A committed entry is on the disks of a majority. The configuration from before this step
    // applies, because the step may have appended the next one.
    const Configuration& c = configuration_[node.id().name];
    // A leader that commits in steps may have counted the copies before it began a change.
    const Configuration& before = configuration_before_[node.id().name];
    if (node.options.apply_bytes_max != Options().apply_bytes_max &&
        entry.index < node.core->configuration_index() && HeldByMost(before.voters, entry) &&
        (!before.joint() || HeldByMost(before.voters_outgoing, entry))) {
      return;
    }
    ASSERT_TRUE(HeldByMost(c.voters, entry)) << "committed too early: " << entry.index;
    ASSERT_TRUE(!c.joint() || HeldByMost(c.voters_outgoing, entry))
        << "committed without a majority of the outgoing voters: " << entry.index;
  }
  bool HeldByMost(const std::vector<Server>& servers, const Entry& entry) const {
    std::size_t copies = 0;
    bool rest_is_lost = true;
    for (const Server& server : servers) {
      const Cluster::Node* other = cluster_->Find(server.id);
      const bool holds = other->disk.trimmed_through >= entry.index ||
                         other->disk.TermAt(entry.index) == entry.term;
      copies += holds;
      rest_is_lost &= holds || lost.contains(server.id);
    }
    return 2 * copies > servers.size() || (2 * copies == servers.size() && rest_is_lost);
  }

  Cluster* cluster_;
  std::map<Term, std::string> leaders_;
  std::map<std::pair<std::string, Term>, std::string> votes_;
  std::map<std::pair<Index, Term>, std::pair<Term, Payload>> entries_;
  std::map<Index, Known> committed_;
  std::map<Index, Term> commit_term_;
  std::map<ReadId, Index> read_index_min_;
  // By member name: its configuration after its last step.
  std::map<std::string, Configuration> configuration_;
  std::map<std::string, Configuration> configuration_before_;  // the one that it replaced
};

}  // namespace tenure::raft

#endif  // TENURE_TESTS_RAFT_INVARIANTS_H_
