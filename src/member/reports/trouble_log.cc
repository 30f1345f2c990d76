#include "member/reports/trouble_log.h"

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "protocol/conditions/lists.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

// A rolling restart of five members begins at most five terms.
constexpr std::size_t kManyTerms = 6;
constexpr absl::Duration kManyTermsWithin = absl::Minutes(1);
constexpr absl::Duration kUnexplainedDelay = absl::Seconds(10);

}  // namespace

// The event leader_elected is the end of the trouble.
void TroubleLog::OnLeader(Term term) {
  leaderless_ = {};
  unexplained_since_.reset();
  const Term earlier = std::exchange(last_led_term_, term);
  if (earlier == 0 || earlier == term) return;
  if (led_terms_.size() == kManyTerms) led_terms_.pop_front();
  led_terms_.push_back(Now());
}

void TroubleLog::Advance(absl::FunctionRef<std::vector<Condition>()> why_no_leader) {
  if (!leader().empty()) {
    leaderless_due_ = Now() + absl::Seconds(1);  // a proxy that restarts is no lost majority
  } else if (Now().Reached(leaderless_due_)) {
    LogLeaderless(why_no_leader());
  }
  if (!Now().Reached(check_at_)) return;
  check_at_ = Now() + kDelay / 2;
  LogOutages();
  LogLeaderChanges();
}

void TroubleLog::LogLeaderless(std::vector<Condition> why) {
  const bool is_unexplained = why.empty() && has_core() && !core().catching_up();
  if (!is_unexplained || !unexplained_since_.has_value()) unexplained_since_ = Now();
  if (Now().Reached(*unexplained_since_ + kUnexplainedDelay)) why.push_back(conditions::NoLeader());
  if (why.empty()) return;
  // An operator follows the last line. So advice that returns within a minute is logged again.
  if (why.front().kind == ConditionKind::kRecoveryNeeded &&
      !conditions::IsSameCause(std::exchange(last_advice_, why.front()), why.front())) {
    leaderless_ = {};
  }
  if (leaderless_.Update(why, Now()) != CauseTracker::Step::kReport) return;
  leaderless_due_ = Now() + kDelay;
  const std::string line = conditions::MessageOf(why);
  if (has_core() && members_.removal().IsOutside()) {
    Log(LogLevel::kError, line, {{"event", "removed"}});
  } else if (conditions::Has(why, ConditionKind::kRecoveryNeeded) ||
             peer_liveness_.MayHaveLastCopy()) {
    Log(LogLevel::kError, line, {{"event", "recovery_needed"}});
  } else {
    Log(LogLevel::kWarning, line, {{"event", has_core() ? "no_leader" : "no_cluster"}});
  }
}

void TroubleLog::LogOutages() {
  std::set<std::string> names;
  if (has_core()) {
    names = members_.NamesInLog();
  } else {
    for (const Peer& peer : members_.listed()) names.insert(peer.name);
  }
  std::erase_if(outages_, [&](const auto& each) { return !names.contains(each.first); });
  for (const std::string& name : names) {
    const std::optional<Condition> why = peer_liveness_.OutOfReach(name);
    if (!why.has_value()) {
      const auto ended = outages_.extract(name);
      if (!ended.empty() && ended.mapped().log.is_open() && peer_liveness_.Runs(name)) {
        Log(LogLevel::kInfo, absl::StrCat("reaches ", name, " again"),
            {{"event", "peer_reachable"}, {"peer", name}});
      }
      continue;
    }
    Outage& outage = outages_.try_emplace(name, Outage{Now()}).first->second;
    if (Now().Reached(outage.since + kDelay) &&
        outage.log.Update({*why}, Now()) == CauseTracker::Step::kReport) {
      Log(LogLevel::kWarning, why->message, {{"event", "peer_unreachable"}, {"peer", name}});
    }
  }
}

std::optional<Condition> TroubleLog::LongOutOfReach(const std::string& name) const {
  const auto outage = outages_.find(name);
  if (outage == outages_.end() || !outage->second.log.is_open()) return std::nullopt;
  return peer_liveness_.OutOfReach(name);
}

std::optional<Condition> TroubleLog::LeaderChanges(Instant now) const {
  if (led_terms_.size() < kManyTerms) return std::nullopt;
  // It ends only after a quiet minute, so that a rate near the threshold is one trouble.
  const Instant since = leader_changes_.is_open() ? led_terms_.back() : led_terms_.front();
  if (now.Reached(since + kManyTermsWithin)) return std::nullopt;
  return conditions::LeaderChangesOften(kManyTerms,
                                        led_terms_.back().HolderElapsed(led_terms_.front()));
}

void TroubleLog::LogLeaderChanges() {
  std::vector<Condition> why;
  conditions::Append(why, LeaderChanges(Now()));
  const CauseTracker::Step news = leader_changes_.Update(why, Now());
  if (news == CauseTracker::Step::kReport)
    Log(LogLevel::kWarning, conditions::MessageOf(why), {{"event", "leader_changes_often"}});
  if (news == CauseTracker::Step::kEnded)
    Log(LogLevel::kInfo, "no new leader was elected for a minute", {{"event", "leader_stable"}});
}

}  // namespace tenure::member
