// The log in the core's memory, with the configurations in it. Its beginning can be trimmed and its
// end truncated.
#ifndef TENURE_RAFT_LOG_H_
#define TENURE_RAFT_LOG_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "tenure/raft_types.h"
#include "tenure/types.h"

namespace tenure::raft {

// Not thread-safe. All lookups are O(1), except LastNotAfter with O(log n).
class Log {
 public:
  // The bytes that each entry adds to bytes() besides its payload: an estimate of its bookkeeping.
  static constexpr std::size_t kEntryCharge = 96;

  // What is known of the last trimmed entry. Empty if none was trimmed.
  struct Base {
    Index index = 0;
    Term term = 0;
    std::int64_t stamp_ns = 0;
    // The configuration in force at `index`; null means no members.
    std::shared_ptr<const Configuration> configuration;
  };
  Log(Base base, std::vector<Entry> entries);

  Index trimmed_through() const { return base_.index; }
  Index last_index() const { return base_.index + slots_.size(); }
  Term last_term() const { return slots_.empty() ? base_.term : slots_.back().entry.term; }
  std::int64_t last_stamp_ns() const {
    return slots_.empty() ? base_.stamp_ns : slots_.back().entry.stamp_ns;
  }

  bool Holds(Index index) const { return index > base_.index && index <= last_index(); }
  // The entry at `index`, which the log must hold.
  const Entry& At(Index index) const { return slots_[index - base_.index - 1].entry; }
  // The term and the cluster time of the entry at `index`. They also work for the last trimmed
  // entry, and are absent for all others outside the log.
  std::optional<Term> TermAt(Index index) const;
  std::optional<std::int64_t> StampAt(Index index) const;

  // The last index up to `from` whose term is not above `term`, or trimmed_through(). After a
  // refused append both sides may skip to it, because no later entry can agree (Ongaro's
  // dissertation, section 3.5, last paragraph).
  Index LastNotAfter(Index from, Term term) const;

  // The entries from index `first` on, within both limits. The first entry is returned even if it
  // exceeds them. Empty if the log does not hold `first`.
  std::vector<Entry> Slice(Index first, std::size_t max_entries, std::size_t max_bytes) const;

  // `entry.index` must be last_index() + 1.
  void Append(Entry entry);
  // Drops the entries from `index` on, and the configurations in them.
  void TruncateFrom(Index index);
  // Drops the entries up to `index`, which must not exceed last_index().
  void TrimThrough(Index index);

  // Drops all entries. The log then continues after `base`.
  void Reset(Base base);

  // The size of all entries, and of those that TrimThrough(index) would drop.
  std::size_t bytes() const { return last_total() - trimmed_bytes_; }
  std::size_t BytesThrough(Index index) const;

  // The configuration in force: the last one in the log (section 4.1). Never null.
  const std::shared_ptr<const Configuration>& configuration() const {
    return configurations_.back().configuration;
  }
  // The configuration in force at `index`, which must not be below trimmed_through().
  const std::shared_ptr<const Configuration>& ConfigurationAt(Index index) const;
  // True if a configuration that was in force at `index` or later makes `id` a voter.
  bool NamesVoterSince(Index index, const MemberId& id) const;
  // The index of the configuration in force, or trimmed_through() if it is older than that.
  Index configuration_index() const { return configurations_.back().since; }

  static std::size_t Charge(const Entry& entry) { return kEntryCharge + entry.payload_bytes(); }

 private:
  struct Slot {
    Entry entry;
    // The sum of Charge() over all entries up to this one, including trimmed ones.
    std::size_t total;
  };
  struct InForce {
    Index since;
    std::shared_ptr<const Configuration> configuration;
  };

  std::size_t last_total() const { return slots_.empty() ? trimmed_bytes_ : slots_.back().total; }

  Base base_;
  std::deque<Slot> slots_;
  std::size_t trimmed_bytes_ = 0;
  // Sorted by log index; the first is the one in force at base_.
  std::vector<InForce> configurations_;
};

}  // namespace tenure::raft

#endif  // TENURE_RAFT_LOG_H_
