// The facts of a run, observed from outside the members: each incarnation's written and durable
// log, the committed entries, and the states that resulted. Invariants check these facts, never a
// member's own view of itself.
#ifndef TENURE_TESTS_SIM_FACTS_H_
#define TENURE_TESTS_SIM_FACTS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tenure/raft_types.h"
#include "tenure/storage.h"
#include "tenure/types.h"

namespace tenure::sim {

struct EntryFact {
  Index index = 0;
  Term term = 0;
  raft::EntryKind kind = raft::EntryKind::kNoOp;
  std::int64_t stamp_ns = 0;
  std::uint64_t content = 0;  // a hash of the whole entry
  bool has_commands = false;  // has clients' commands, not only a time stamp

  friend bool operator==(const EntryFact&, const EntryFact&) = default;
};

EntryFact FactOf(const raft::Entry& entry);

// One log, written or durable. If its beginning was trimmed or replaced by a snapshot, `base_`
// describes the last removed entry.
class LogFact {
 public:
  void Recover(const Recovered& recovered);
  void Apply(const raft::WriteBatch& batch);

  Index first_index() const { return base_.index + 1; }
  Index last_index() const { return base_.index + entries_.size(); }
  // Null if `index` is past the end of the log, or was trimmed.
  const EntryFact* At(Index index) const {
    if (index < first_index() || index > last_index()) return nullptr;
    return &entries_[index - first_index()];
  }
  // A trimmed entry is in the snapshot, or all members applied it. So it is committed, and counts
  // as present.
  bool Trimmed(Index index) const { return index <= base_.index; }
  // Index, term and stamp of the entry at `index`. PlaceAt also knows the last trimmed entry, and
  // returns nullopt for any other that is not in the log.
  struct Place {
    Index index = 0;
    Term term = 0;
    std::int64_t stamp_ns = 0;
  };
  std::optional<Place> PlaceAt(Index index) const;
  // Whether installing `snapshot` would replace this whole log.
  bool ReplacedBy(const raft::SnapshotInfo& snapshot) const;
  Index snapshot_index() const { return snapshot_index_; }
  // How many bytes of the snapshot with that index have been written.
  std::uint64_t BytesOf(Index snapshot) const;
  const raft::HardState& hard_state() const { return hard_state_; }

 private:
  Place base_;
  std::deque<EntryFact> entries_;
  Index snapshot_index_ = 0;
  // By snapshot index: the most bytes of that snapshot that this process has written.
  std::map<Index, std::uint64_t> chunks_;
  raft::HardState hard_state_;
};

// The facts of one incarnation. They are kept after the incarnation is lost, because its
// acknowledgements still count for commits.
struct IncarnationFacts {
  MemberId id;
  ClusterId cluster;  // empty: not in a cluster yet
  LogFact written;
  LogFact durable;
  // The state of its current process.
  Term term = 0;
  Index commit = 0;
  Index applied = 0;
  bool leads = false;
  bool has_committed_own_term = false;  // as a leader
  absl::Duration started;               // when the process started, in the world's time
  Instant started_by_own_clock;
  bool recovered = false;     // the process found data on its disk when it started
  bool kept = false;          // its id is on disk, so the incarnation survives a restart
  std::uint32_t program = 0;  // the newest machine version its program supports
  // For each machine version: when the last process whose program supported at most that version
  // ended.
  std::map<std::uint32_t, absl::Duration> had_program_until;
  // Set if the disk was rolled back to an older copy: the durable log before the rollback.
  std::optional<LogFact> before_rollback;
  bool rolled_back() const { return before_rollback.has_value(); }
  // The disk was rolled back at least once. This stays true after the check at the restart:
  // messages from before the rollback may arrive later, and reveal the loss only then.
  bool ever_rolled_back = false;
};

struct CommittedFact {
  EntryFact entry;
  Term by_term = 0;   // the term of the first leader that committed the entry
  absl::Duration at;  // when it was first committed, in the world's time
};
struct AppliedFact {
  std::uint64_t state_hash = 0;
  Revision revision = 0;
};

// The facts of one cluster id. Wiping all members creates a new cluster, and so does a disaster
// recovery.
struct ClusterFacts {
  ClusterId from;                        // the cluster it was recovered from; empty: none
  Index began = 1;                       // the index of its first own entry
  Index inherited = 0;                   // how many committed entries it inherited
  std::vector<CommittedFact> committed;  // the entry with index i is at position i - 1
  // The state after each entry, from the first member that applied it; indexed like `committed`.
  std::vector<AppliedFact> applied;
  // The committed configurations, in log order.
  std::vector<std::pair<Index, std::shared_ptr<const raft::Configuration>>> configurations;
  std::map<Term, MemberId> leaders;
  Term last_term = 0;                 // the highest term with a leader
  std::uint32_t machine_version = 0;  // the last committed version; 0: nothing is committed yet
  // The index and the new version of each raise of `machine_version`, in log order.
  std::vector<std::pair<Index, std::uint32_t>> raises;

  Index last_committed() const { return committed.size(); }
  void Raise(Index index, std::uint32_t version);
  // The committed configuration in force at `index`; null before the first.
  std::shared_ptr<const raft::Configuration> ConfigurationAt(Index index) const;
};

struct Facts {
  std::map<MemberId, IncarnationFacts> incarnations;
  // The newest incarnation of each name. All older incarnations are lost for good.
  std::map<std::string, MemberId> latest;
  std::map<ClusterId, ClusterFacts> clusters;
  // The clusters by their first revision. All revisions of a cluster, and so its sessions and
  // tokens, are below those of the next cluster.
  std::map<Revision, ClusterId> beginnings;
  // The first revision of the latest cluster that was born with machine version 1, also if it has
  // committed nothing. 0: there is none.
  Revision last_birth_at_version_1 = 0;
  Revision revision = 0;  // the highest revision that any state machine has reached
  std::map<SessionId, absl::Duration> ended;  // when an applied entry first ended each session
  // Over all clusters: the real time of the latest new commit, and the number of elections won.
  absl::Duration last_commit_at;
  std::uint64_t leader_changes = 0;

  // True once an operator has declared running members lost in a disaster recovery. From then on
  // two clusters may serve at once (see excuses.h).
  bool split_brain = false;
  std::map<SessionId, ClusterId> opened;  // each session's cluster, if the plan has split brain

  bool Lost(const MemberId& id) const;
  // Records that a disaster recovery starts cluster `next` from the written log of the surviving
  // member `kept`. Returns false if `next` is known already.
  bool RecordRecovery(const IncarnationFacts& kept, const ClusterId& next);
  // The first revision of the cluster that issued revision `given`, or of its oldest ancestor if it
  // was recovered. 0 if no cluster issued it.
  Revision OriginOf(Revision given) const;
  // The cluster that began last; null if none has begun.
  const ClusterFacts* Newest() const;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_FACTS_H_
