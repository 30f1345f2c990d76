// Bounds the deadlock searches in the log entries that the leader has not applied yet.
#ifndef TENURE_MEMBER_ACTOR_SEARCH_BUDGET_H_
#define TENURE_MEMBER_ACTOR_SEARCH_BUDGET_H_

#include <cstddef>
#include <cstdint>  // Debian 12's flat_hash_map.h lacks it
#include <deque>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "machine/machine.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure::member {

// One search (LockOptions::detect_deadlock) can take a millisecond or two, and a member applies all
// committed entries in one step. So thousands of searches would stop each member for seconds. The
// leader therefore estimates the steps of each search, and admits no further search while those
// under way exceed a budget. The estimate decides only when a command enters the log, and so
// changes no outcome.
//
// The estimate explores the applied state as the search would. It adds the waits with an owner that
// are under way, because the search may meet any of them. It misses the waits under way without an
// owner, and a part of the applied state that only a wait under way leads to. Not thread-safe.
class SearchBudget {
 public:
  // False if `command` would search, and the budget is used up. Otherwise counts the command as
  // under way, so the caller must put it into the log.
  bool Admit(const machine::Machine& state, const Command& command);
  bool is_used_up() const;
  // Call it before each turn's commands. Those of earlier turns are in the log by `last_index`.
  void BeginTurn(Index last_index, Index applied);

 private:
  // The commands of one turn.
  struct Turn {
    Index last_index = 0;
    std::size_t steps = 0;
    std::size_t waits = 0;
    std::vector<std::pair<std::size_t, std::size_t>> keys;  // what it has added to `under_way_`
  };

  // Whether the request conflicts with the applied state, or with a request under way.
  bool MayWait(const machine::Machine& state, machine::OwnedRequest request) const;
  std::size_t CountOf(std::size_t key) const;
  void Add(std::size_t key, std::size_t amount);

  Turn present_;
  std::deque<Turn> earlier_;
  std::size_t steps_ = 0;  // of all turns
  std::size_t waits_ = 0;  // of all turns: the requests with an owner that may have to wait
  // The number of requests under way, by the hash of their owner, and by that of each lock's name
  // and mode. For a semaphore, the number of permits.
  absl::flat_hash_map<std::size_t, std::size_t> under_way_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACTOR_SEARCH_BUDGET_H_
