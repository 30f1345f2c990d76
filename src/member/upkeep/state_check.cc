#include "member/upkeep/state_check.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

constexpr absl::Duration kStateReportEvery = absl::Seconds(2);
constexpr absl::Duration kContradictionLogEvery = absl::Minutes(1);

}  // namespace

void StateCheck::Reset() {
  peers_.clear();
  first_ = 0;
  OnApplied(host_.applied(), state());
}

void StateCheck::OnReport(const ClusterId& cluster, const MemberId& from,
                          const StateReport& report) {
  if (!has_core() || cluster != host_.cluster() || core().configuration().Find(from) == nullptr)
    return;
  Comparison& comparison = peers_[from];
  comparison.diverged = report.diverged;
  // Only a first question replaces a report that waits. Otherwise a member that lags would never
  // reach one.
  if ((report.answer_wanted && !comparison.answer_wanted) ||
      (comparison.reported == 0 && report.index >= comparison.compared)) {
    comparison.answer_wanted = report.answer_wanted;
    if (report.answer_wanted) answer_after_ = report.index;
    comparison.reported = report.index;
    comparison.hash = report.hash;
    Compare(from, comparison);
  }
}

void StateCheck::Advance() {
  std::erase_if(peers_, [this](const auto& each) {
    return core().configuration().Find(each.first) == nullptr || core().lost(each.first);
  });
  CompareAll();
  Judge();
  for (const auto& [peer, comparison] : peers_) {
    if (comparison.compared < comparison.asked && !Now().Reached(comparison.answer_due))
      ReportTo(peer, /*answer_wanted=*/true);
  }
  if (first_ == 0 || !Now().Reached(report_at_)) return;
  report_at_ = Now() + kStateReportEvery;
  for (const auto* servers : {&core().configuration().voters, &core().configuration().learners}) {
    for (const raft::Server& server : *servers) {
      if (server.id.name != self().name) ReportTo(server.id);
    }
  }
}

void StateCheck::CompareAll() {
  for (auto& [peer, comparison] : peers_) Compare(peer, comparison);
}

void StateCheck::Compare(const MemberId& peer, Comparison& comparison) {
  if (comparison.reported > host_.applied()) return;
  if (std::exchange(comparison.answer_wanted, false) && first_ != 0) ReportTo(peer);
  const Index index = std::exchange(comparison.reported, 0);
  if (first_ == 0 || index < std::max(first_, comparison.compared) ||
      host_.applied() - index >= kHashesKept)
    return;
  comparison.compared = index;
  const bool agrees = hashes_[index % kHashesKept] == comparison.hash;
  if (agrees) comparison.differs_since = 0;
  if (agrees || comparison.differs_since != 0) return;
  comparison.differs_since = index;
  comparison.outvoted = false;
  Log(LogLevel::kError,
      absl::StrCat("its state differs from that of ", peer.name, " after entry ", index, " ",
                   conditions::RunbookReference(ConditionKind::kStatesDiffer)),
      {{"event", "state_differs"}, {"peer", peer.name}, {"index", absl::StrCat(index)}});
}

StateCheck::Tally StateCheck::CountVoters() const {
  const std::vector<raft::Server>& voters = core().configuration().voters;
  Tally tally{.from = std::max<Index>(1, core().diverged_at())};
  for (const auto& [peer, comparison] : peers_)
    tally.from = std::max(tally.from, comparison.differs_since);
  std::size_t agree = 0;
  std::size_t differ = 0;
  for (const raft::Server& voter : voters) {
    const auto it = peers_.find(voter.id);
    if (voter.id == self()) ++agree;
    if (it == peers_.end()) continue;
    if (it->second.differs_since != 0) {
      ++differ;
      tally.opposed |= !it->second.diverged && !it->second.outvoted;
    } else if (it->second.compared >= tally.from) {
      ++agree;
    }
  }
  tally.confirmed = agree > voters.size() / 2;
  tally.refuted = differ > voters.size() / 2;
  return tally;
}

void StateCheck::Judge() {
  const Tally tally = CountVoters();
  for (auto& [peer, comparison] : peers_) comparison.outvoted |= tally.confirmed;
  if (core().diverged_at() != 0) {
    // Only a majority lifts the verdict. So it stays when members leave or restart.
    if (tally.confirmed) host_.Step(raft::Diverged{});
  } else if (tally.refuted) {
    Log(LogLevel::kError,
        absl::StrCat("does not lead, because its state differs from that of a majority ",
                     conditions::RunbookReference(ConditionKind::kStatesDiffer)),
        {{"event", "state_diverged"}});
    host_.Step(raft::Diverged{tally.from});
  }
}

bool StateCheck::Disputed() const {
  const Tally tally = CountVoters();
  return tally.opposed && !tally.confirmed;
}

bool StateCheck::MaySendSnapshot(Index index, const MemberId& to) {
  if (first_ == 0) return true;
  if (Disputed()) return false;
  bool waits = false;
  for (const raft::Server& voter : core().configuration().voters) {
    if (voter.id == self() || voter.id.name == to.name || core().lost(voter.id)) continue;
    Comparison& comparison = peers_[voter.id];
    if (comparison.compared >= index) {
      if (comparison.differs_since == 0) return true;
      continue;
    }
    if (comparison.compared >= comparison.asked) {
      comparison.asked = index;
      // The receiver may be needed for a majority, so a silent voter holds it up only once.
      comparison.answer_due = Now() + host_.options().election_timeout_max;
      ReportTo(voter.id, /*answer_wanted=*/true);
    }
    waits |= !Now().Reached(comparison.answer_due);
  }
  return !waits;
}

void StateCheck::ReportTo(const MemberId& peer, bool answer_wanted) {
  host_.hellos().Tell(peer, {.index = host_.applied(),
                             .hash = state().StateHash(),
                             .diverged = core().diverged_at() != 0,
                             .answer_wanted = answer_wanted});
}

void StateCheck::LogContradiction(const MemberId& sender, Index index) {
  if (!Now().Reached(log_contradiction_at_)) return;
  log_contradiction_at_ = Now() + kContradictionLogEvery;
  Log(LogLevel::kError,
      absl::StrCat("ignores the leader ", sender.name, ", whose log contradicts committed entry ",
                   index, " ", conditions::RunbookReference(ConditionKind::kStatesDiffer)),
      {{"event", "log_contradicted"}, {"peer", sender.name}, {"index", absl::StrCat(index)}});
}

std::vector<std::string> StateCheck::Differing() const {
  std::vector<std::string> names;
  for (const auto& [peer, comparison] : peers_) {
    if (comparison.differs_since != 0) names.push_back(peer.name);
  }
  return names;
}

std::optional<Condition> StateCheck::Advice() const {
  const std::vector<std::string> names = Differing();
  const bool diverged = core().diverged_at() != 0;
  if (!names.empty())
    return conditions::StatesDiffer(self().name, names, leading() && Disputed(), diverged);
  if (diverged) return conditions::StateUnconfirmed(self().name);
  return std::nullopt;
}

}  // namespace tenure::member
