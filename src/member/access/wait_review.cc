#include "member/access/wait_review.h"

#include <cstdint>
#include <utility>

#include "absl/time/time.h"

namespace tenure::member {
namespace {

constexpr absl::Duration kBetweenRounds = absl::Seconds(1);
// One call of Next() examines at most this many sessions, holds and waits in total.
constexpr std::uint64_t kStepsAtOnce = 2048;

}  // namespace

void WaitReview::Track(SessionId session, const InstanceKey& key, ConnectionId connection) {
  if (const auto opener = state().OpenerOf(session)) {
    if (opener->key == key) sessions_[session] = {key, connection};
  } else if (MayBeUnapplied(session) && sessions_.size() < state().limits().sessions_max) {
    sessions_.try_emplace(session, User{key, connection});  // Next() checks the key
  }
}

void WaitReview::Restart() {
  next_at_ = Now();
  session_ = 0;
  after_ = 0;
}

std::vector<WaitReview::Found> WaitReview::Next(absl::FunctionRef<bool(ConnectionId)> is_open) {
  if (!Now().Reached(next_at_)) return {};
  std::vector<Found> found;
  std::uint64_t steps = kStepsAtOnce;
  auto it = sessions_.lower_bound(session_);
  while (it != sessions_.end() && steps > 0) {
    const auto [session, user] = *it;
    if (std::exchange(session_, session) != session) after_ = 0;
    const bool lives = state().ClaimsOf(session, user.key).has_value();
    if (!is_open(user.connection) || !(lives || MayBeUnapplied(session))) {
      it = sessions_.erase(it);
    } else {
      machine::Machine::WaitPage page = state().WaitsOf(session, after_, steps);
      for (auto& wait : page.waits) {
        found.push_back({user.connection, session, user.key, std::move(wait)});
      }
      after_ = page.more_after.value_or(0);
      if (page.more_after.has_value()) break;
      ++it;
    }
    session_ = session + 1;
    after_ = 0;
    if (steps > 0) --steps;
  }
  if (it == sessions_.end()) Restart();
  next_at_ = Now() + (it == sessions_.end() ? kBetweenRounds : heartbeat());
  return found;
}

}  // namespace tenure::member
