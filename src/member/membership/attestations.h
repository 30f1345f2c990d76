// Records of what other members have reported of their own term, vote and log. A member reports
// these only when they are durable (section 3.8 of Ongaro's dissertation). So a member that
// restarts must find at least what the others have recorded of it. If it finds less, its storage
// was rolled back: an operator restored a copy, or the disk lost acknowledged writes. Raft itself
// would not notice, and would let the member vote twice in one term.
#ifndef TENURE_MEMBER_MEMBERSHIP_ATTESTATIONS_H_
#define TENURE_MEMBER_MEMBERSHIP_ATTESTATIONS_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "tenure/raft_types.h"
#include "tenure/storage.h"
#include "tenure/types.h"

namespace tenure::member {

// Called with a leader's term and an index that a peer acknowledged in that term. Returns the term
// of the entry at that index, or 0 if it is unknown.
using TermOf = absl::FunctionRef<Term(Term term, Index index)>;

// Updates `record` from `message`, which record.who sent to `receiver`. Returns true if the record
// changed in a way that must be saved to storage.
bool Record(raft::Attested& record, const raft::Message& message, const MemberId& receiver,
            TermOf term_of);

// This member's records of the other members: one for each member whose Raft messages have revealed
// a term, a vote or a log position. Not thread-safe.
class Attestations {
 public:
  Attestations() = default;
  explicit Attestations(std::vector<raft::Attested> records) : records_(std::move(records)) {}

  void Heard(const MemberId& from, const raft::Message& message, const MemberId& receiver,
             TermOf term_of);
  // The record of `who`. It is empty except for the id if that member has sent nothing.
  raft::Attested Of(const MemberId& who) const;
  // Drops the records of members that the committed configuration no longer names.
  void Keep(const raft::Configuration& configuration);

  // Returns all records if any has changed since the last call, so that the caller saves them.
  // Otherwise returns nullopt.
  std::optional<std::vector<raft::Attested>> PopChanged();
  bool changed() const { return changed_; }

 private:
  std::vector<raft::Attested> records_;
  bool changed_ = false;
};

// The term, vote and log that a member found in its storage at the start.
class StoredState {
 public:
  explicit StoredState(const Recovered& recovered);

  // Compares the storage with `attested`, another member's record of this member. Describes what
  // the storage lacks, or returns an empty string. This member has sent that member no Raft message
  // since its start, so the record predates the restart. The recorded vote and log position are
  // checked only if the storage is still in the recorded term, because a later term may have
  // replaced them.
  std::string Missing(const raft::Attested& attested) const;

 private:
  bool Holds(Index index, Term term) const;

  raft::HardState hard_state_;
  Index trimmed_through_ = 0;
  Index last_index_ = 0;
  struct Run {
    Index first = 0;
    Term term = 0;
  };
  std::vector<Run> runs_;  // runs of entries with the same term, in order
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_ATTESTATIONS_H_
