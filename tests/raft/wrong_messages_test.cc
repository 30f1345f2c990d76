// Messages that no correct member sends. The core may believe them, but must not end its process.
#include <gtest/gtest.h>

#include <cstdint>
#include <limits>
#include <vector>

#include "raft/prng.h"
#include "tests/raft/one_core.h"
#include "tests/support/sanitized.h"

namespace tenure::raft {
namespace {

class WrongMessagesTest : public OneCoreTest {
 protected:
  bool Flag() { return prng_.Below(2) == 0; }
  // Mostly a number near `right`, so that the message passes the first checks.
  std::uint64_t Near(std::uint64_t right) {
    const std::uint64_t dice = prng_.Below(20);
    if (dice == 0) return std::numeric_limits<std::uint64_t>::max() - prng_.Below(2);
    return dice < 12 ? right : right + prng_.Below(5) - 2;
  }
  std::shared_ptr<const Configuration> AnyConfiguration() {
    Configuration any;
    for (auto* servers : {&any.voters, &any.voters_outgoing, &any.learners}) {
      for (const Server& server : Servers({kA, kB, kC})) {
        if (Flag()) servers->push_back(server);
      }
    }
    return std::make_shared<const Configuration>(any);
  }
  Message AnyMessage() {
    const Term term = Near(core_->term());
    const Index index = Near(core_->last_index());
    const Term entry_term = Near(core_->TermAt(index));
    switch (prng_.Below(9)) {
      case 0:
        return VoteRequest{term, Flag(), index, entry_term, Flag()};
      case 1:
        return Append(term, index, entry_term,
                      {Flag() ? Command(index + 1, Near(term), 0)
                              : Change(index + 1, Near(term), AnyConfiguration())},
                      Near(index));
      case 2:
        return TimeoutNow{term, Near(1), Near(1)};
      case 3:
        return SnapshotRequest{
            term, {index, Near(term), 0, AnyConfiguration(), 4}, Near(0), Bytes("1234")};
      case 4:
        return SnapshotResponse{term, index, Near(0), Near(round_)};
      case 5:
      case 6:
        return AppendResponse{term,    Flag(),       index,   entry_term, Near(index),
                              Near(0), Near(round_), Near(1), 0,          1};
      default:
        const bool pre_vote = core_->role() == Role::kPreCandidate;
        return VoteResponse{term, term + pre_vote, pre_vote, true};
    }
  }

  Prng prng_{1};
};

TEST_F(WrongMessagesTest, RandomMessagesBreakNoAssertion) {
  int steps_as_leader = 0;
  for (int run = 0; run < (tenure::testing::kSanitized ? 100 : 2000); ++run) {
    Start();
    if (Flag()) Lead();
    for (int i = 0; i < 40; ++i) {
      From(Flag() ? kB : kC, AnyMessage());
      if (prng_.Below(8) == 0) TimeOut();
      if (prng_.Below(8) == 0) TakesSnapshot();
      steps_as_leader += core_->role() == Role::kLeader;
    }
  }
  EXPECT_GT(steps_as_leader, 100);
}

TEST_F(WrongMessagesTest, LeaderThatContradictsACommittedEntryIsReportedAndIgnored) {
  From(kB, Append(2, 1, 1, {Command(2, 2, 0)}, 2));
  const SnapshotRequest snapshot{3, {2, 3, 0, Voters({kA, kB, kC}), 4}, 0, Bytes("1234")};
  for (const Message& message :
       std::vector<Message>{Append(3, 1, 1, {Command(2, 3, 0)}), Append(3, 2, 3, {}), snapshot}) {
    EXPECT_EQ(From(kC, message).contradicted, 2u);
    EXPECT_EQ(core_->leader(), kB);
  }
}

}  // namespace
}  // namespace tenure::raft
