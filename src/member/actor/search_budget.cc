#include "member/actor/search_budget.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/hash/hash.h"
#include "base/require.h"
#include "machine/locks/deadlocks.h"

namespace tenure::member {
namespace {

// Eight of the longest searches take some tens of milliseconds, which is far below an election
// timeout.
constexpr std::size_t kSearchStepsUnderWayMax = 8 * machine::kSearchStepsMax;
// Keeps the sum of the permits under way from overflowing, whatever a client asks for.
constexpr std::size_t kPermitsCountedMax = std::size_t{1} << 32;

std::size_t KeyOf(const machine::OwnedRequest::Part& lock, LockMode mode) {
  return absl::HashOf(lock.name, mode);
}

}  // namespace

bool SearchBudget::is_used_up() const { return steps_ >= kSearchStepsUnderWayMax; }

bool SearchBudget::Admit(const machine::Machine& state, const Command& command) {
  const std::optional<machine::OwnedRequest> request = machine::OwnedRequestOf(command);
  if (!request.has_value() || !state.WouldRun(*request)) return true;
  const std::size_t owner = absl::HashOf(request->session, request->owner);
  if (MayWait(state, *request)) {
    if (request->may_search && (CountOf(owner) > 0 || state.OwnerHasClaims(*request))) {
      if (is_used_up()) return false;
      const std::size_t steps =
          std::min(state.SearchSteps(*request) + waits_ * machine::kSearchStepsPerWait,
                   machine::kSearchStepsMax);
      present_.steps += steps;
      steps_ += steps;
    }
    ++present_.waits;
    ++waits_;
  }
  Add(owner, 1);
  for (const auto& lock : request->locks)
    Add(KeyOf(lock, lock.mode), std::clamp<std::size_t>(lock.permits, 1, kPermitsCountedMax));
  return true;
}

bool SearchBudget::MayWait(const machine::Machine& state, machine::OwnedRequest request) const {
  for (machine::OwnedRequest::Part& lock : request.locks) {
    if (CountOf(KeyOf(lock, LockMode::kExclusive)) > 0) return true;
    if (lock.mode == LockMode::kExclusive && CountOf(KeyOf(lock, LockMode::kShared)) > 0)
      return true;
    // The permits that are under way must be free too.
    if (lock.mode == LockMode::kPermits) lock.permits += CountOf(KeyOf(lock, lock.mode));
  }
  return state.WouldWait(request);
}

void SearchBudget::BeginTurn(Index last_index, Index applied) {
  if (!present_.keys.empty()) {
    present_.last_index = last_index;
    earlier_.push_back(std::exchange(present_, {}));
  }
  for (; !earlier_.empty() && earlier_.front().last_index <= applied; earlier_.pop_front()) {
    steps_ -= earlier_.front().steps;
    waits_ -= earlier_.front().waits;
    for (const auto& [key, amount] : earlier_.front().keys) {
      const auto counted = under_way_.find(key);
      Require(counted != under_way_.end(), "each request under way is counted");
      counted->second -= amount;
      if (counted->second == 0) under_way_.erase(counted);
    }
  }
}

std::size_t SearchBudget::CountOf(std::size_t key) const {
  const auto counted = under_way_.find(key);
  return counted == under_way_.end() ? 0 : counted->second;
}

void SearchBudget::Add(std::size_t key, std::size_t amount) {
  under_way_[key] += amount;
  present_.keys.emplace_back(key, amount);
}

}  // namespace tenure::member
