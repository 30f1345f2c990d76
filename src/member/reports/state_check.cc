#include "member/reports/state_check.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"

namespace tenure::member {
namespace {

constexpr absl::Duration kStateReportEvery = absl::Seconds(2);
constexpr absl::Duration kContradictionLogEvery = absl::Minutes(1);
constexpr char kStatesRunbook[] = "(docs/operate/runbook.md, States differ)";

}  // namespace

void StateCheck::Reset() {
  peers_.clear();
  first_ = 0;
  OnApplied(host_.applied(), state());
}

bool StateCheck::Handle(const Envelope& envelope, const Handshake& handshake) {
  const auto* const hello = std::get_if<Hello>(&handshake);
  if (hello == nullptr || hello->state_index == 0) return false;
  if (!has_core() || envelope.cluster != host_.cluster() ||
      core().configuration().Find(envelope.from) == nullptr) {
    return true;
  }
  // A report that waits is not replaced. Otherwise a member that lags would never reach one.
  Comparison& comparison = peers_[envelope.from];
  if (comparison.reported == 0 && hello->state_index >= comparison.compared) {
    comparison.reported = hello->state_index;
    comparison.hash = hello->state_hash;
    Compare(envelope.from, comparison);
  }
  return true;
}

void StateCheck::Advance() {
  std::erase_if(peers_, [this](const auto& each) {
    return core().configuration().Find(each.first) == nullptr || core().lost(each.first);
  });
  for (auto& [peer, comparison] : peers_) Compare(peer, comparison);
  Judge();
  if (first_ != 0 && Now().Reached(report_at_)) Report();
}

void StateCheck::Compare(const MemberId& peer, Comparison& comparison) {
  if (comparison.reported > host_.applied()) return;
  const Index index = std::exchange(comparison.reported, 0);
  if (first_ == 0 || index < first_ || host_.applied() - index >= kHashesKept) return;
  comparison.compared = index;
  const bool agrees = hashes_[index % kHashesKept] == comparison.hash;
  if (agrees) comparison.differs_since = 0;
  if (agrees || comparison.differs_since != 0) return;
  comparison.differs_since = index;
  Log(LogLevel::kError,
      absl::StrCat("its state differs from that of ", peer.name, " after entry ", index, " ",
                   kStatesRunbook),
      {{"event", "state_differs"}, {"peer", peer.name}, {"index", absl::StrCat(index)}});
}

void StateCheck::Judge() {
  const std::vector<raft::Server>& voters = core().configuration().voters;
  // An agreement from before a difference confirms nothing.
  Index confirms_from = 1;
  for (const auto& [peer, comparison] : peers_)
    confirms_from = std::max(confirms_from, comparison.differs_since);
  std::size_t agree = 0;
  std::size_t differ = 0;
  for (const raft::Server& voter : voters) {
    const auto it = peers_.find(voter.id);
    if (voter.id == self()) ++agree;
    if (it == peers_.end()) continue;
    if (it->second.differs_since != 0) {
      ++differ;
    } else if (it->second.compared >= confirms_from) {
      ++agree;
    }
  }
  const std::size_t half = voters.size() / 2;
  disputed_ = differ > 0 && agree <= half;
  // Only a majority lifts the verdict. So it stays when members leave or restart.
  const bool diverged = core().diverged() ? agree <= half : differ > half;
  if (diverged == core().diverged()) return;
  if (diverged) {
    Log(LogLevel::kError,
        absl::StrCat("does not lead, because its state differs from that of a majority ",
                     kStatesRunbook),
        {{"event", "state_diverged"}});
  }
  host_.Step(raft::Diverged{diverged});
}

void StateCheck::Report() {
  report_at_ = Now() + kStateReportEvery;
  Hello hello = host_.bootstrap().OwnHello();
  hello.state_index = host_.applied();
  hello.state_hash = state().StateHash();
  for (const auto* servers : {&core().configuration().voters, &core().configuration().learners}) {
    for (const raft::Server& server : *servers) {
      if (server.id.name != self().name) host_.Send(server.id, Handshake(hello));
    }
  }
}

void StateCheck::LogContradiction(const MemberId& sender, Index index) {
  if (!Now().Reached(log_contradiction_at_)) return;
  log_contradiction_at_ = Now() + kContradictionLogEvery;
  Log(LogLevel::kError,
      absl::StrCat("ignores the leader ", sender.name, ", whose log contradicts committed entry ",
                   index, " ", kStatesRunbook),
      {{"event", "log_contradicted"}, {"peer", sender.name}, {"index", absl::StrCat(index)}});
}

std::vector<std::string> StateCheck::Differing() const {
  std::vector<std::string> names;
  for (const auto& [peer, comparison] : peers_) {
    if (comparison.differs_since != 0) names.push_back(peer.name);
  }
  return names;
}

std::string StateCheck::Advice() const {
  const std::vector<std::string> names = Differing();
  if (names.empty()) {
    return core().diverged()
               ? absl::StrCat(self().name, " does not lead until a majority confirms its state ",
                              kStatesRunbook)
               : "";
  }
  return absl::StrCat("the state of ", absl::StrJoin(names, " and "), " differs from that of ",
                      self().name, core().diverged() ? ", which therefore does not lead" : "",
                      ": ask each member for its status, to find the minority ", kStatesRunbook);
}

}  // namespace tenure::member
