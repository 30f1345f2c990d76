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

}  // namespace

bool SearchBudget::is_used_up() const { return steps_ >= kSearchStepsUnderWayMax; }

bool SearchBudget::Admit(const machine::Machine& state, const Command& command) {
  const std::optional<machine::OwnedRequest> request = machine::OwnedRequestOf(command);
  if (!request.has_value()) return true;
  const std::size_t owner = absl::HashOf(request->session, request->owner);
  const auto is_wanted = [this](const auto& lock) { return CountOf(absl::HashOf(lock.name)) > 0; };
  if (std::ranges::any_of(request->locks, is_wanted) || state.WouldWait(*request)) {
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
  Add(owner);
  for (const auto& lock : request->locks) Add(absl::HashOf(lock.name));
  return true;
}

void SearchBudget::BeginTurn(Index last_index, Index applied) {
  if (!present_.keys.empty()) {
    present_.last_index = last_index;
    earlier_.push_back(std::exchange(present_, {}));
  }
  for (; !earlier_.empty() && earlier_.front().last_index <= applied; earlier_.pop_front()) {
    steps_ -= earlier_.front().steps;
    waits_ -= earlier_.front().waits;
    for (const std::size_t key : earlier_.front().keys) {
      const auto counted = under_way_.find(key);
      Require(counted != under_way_.end(), "each request under way is counted");
      if (--counted->second == 0) under_way_.erase(counted);
    }
  }
}

std::size_t SearchBudget::CountOf(std::size_t key) const {
  const auto counted = under_way_.find(key);
  return counted == under_way_.end() ? 0 : counted->second;
}

void SearchBudget::Add(std::size_t key) {
  ++under_way_[key];
  present_.keys.push_back(key);
}

}  // namespace tenure::member
