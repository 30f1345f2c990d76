// The types of handshakes, and a member's phases under any sequence of them.
#include "member/bootstrap/handshake.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <variant>
#include <vector>

#include "member/membership/members.h"
#include "raft/prng.h"
#include "tests/member/bootstrap/one_bootstrap.h"

namespace tenure::member {
namespace {

TEST(HandshakeTest, ReplacementIsKnownByItsFlag) {
  for (const bool replaced : {false, true}) {
    const NotAMember notice{.reason = kReplaced, .lost = true, .replaced = replaced};
    EXPECT_EQ(std::get<LossNotice>(DecodeHandshake(notice)).replaced, replaced);
  }
}

TEST(LifeCycleDeathTest, PhaseCannotBeSkippedOrRepeated) {
  LifeCycle life;
  life.StartFree();
  EXPECT_DEATH(life.Enter({1, 1}), "in order");
  life.BeginEntering();
  life.Enter({1, 1});
  EXPECT_DEATH(life.BeginEntering(), "in order");
}

TEST(LifeCycleTest, RestOfAStepDoesNotReviveAStoppedMember) {
  LifeCycle life;
  life.Resume({1, 1});
  life.Fail(absl::DataLossError("damaged"));
  life.ChangeCluster({2, 2});
  EXPECT_EQ(life.phase(), Phase::kFailed);
  life.Close();
  life.Fail(absl::AbortedError("late"));
  EXPECT_EQ(life.phase(), Phase::kClosed);
}

// Peers that follow no rule. They draw from few values, so that their messages often fit together.
class AnyHandshakesTest : public OneBootstrap {
 protected:
  template <typename T>
  T OneOf(const std::vector<T>& choices) {
    return choices[random_.Below(choices.size())];
  }
  bool OneIn(std::uint64_t count) { return random_.Below(count) == 0; }
  MemberId AnyMember() {
    return OneOf<MemberId>({n2_, n2_, n2_, n3_, n3_, n3_, young_n2_, unlisted_, n1_, {"n3", 0}});
  }
  ClusterId AnyCluster() { return OneOf<ClusterId>({{}, kOurs, kForeign, proposed_, proposed_}); }

  raft::Entry AnyEntry() {
    raft::Configuration members = three_;
    if (OneIn(2)) members.voters.back().id = AnyMember();
    raft::Entry entry = EntryOne(members);
    entry.index = random_.Below(3);
    if (OneIn(4)) entry.configuration = nullptr;
    if (OneIn(8)) entry.payload = nullptr;
    return entry;
  }
  Handshake AnyHandshake() {
    return OneOf<Handshake>({Hello{},
                             Hello{.in = OneIn(2),
                                   .answer_wanted = OneIn(2),
                                   .has_log = OneIn(2),
                                   .number = random_.Below(3),
                                   .recovers = OneIn(4)},
                             BootstrapPropose{AnyCluster(), AnyEntry(), OneIn(2), OneIn(2)},
                             BootstrapAccept{AnyCluster(), random_.Below(3)},
                             BootstrapStart{AnyCluster(), boot_->accepted_number()},
                             LostQuery{AnyMember()}, Lost{AnyMember()},
                             NotAMember{"", OneIn(2), OneIn(2), random_.Below(3)}});
  }

  raft::Prng random_{1};
  ClusterId proposed_;  // by n1
};

TEST_F(AnyHandshakesTest, NoneTriggersAnAssertionAndAMemberEntersOneClusterAtMost) {
  std::map<bool, int> entries;  // by whether n1 was the proposer
  for (int run = 0; run < 100; ++run) {
    StartFree(/*assert_new=*/OneIn(2));
    int entered = 0;
    for (int step = 0; step < 300; ++step) {
      Pass(30);
      const ClusterId cluster = AnyCluster();
      const MemberId from = AnyMember();
      const Output out = OneIn(10) ? boot_->Timer() : Hear(from, AnyHandshake(), cluster);
      for (const BootstrapPropose& each : Sent<BootstrapPropose>(out)) proposed_ = each.proposal;
      if (out.entering.has_value()) {
        ASSERT_EQ(++entered, 1);
        ++entries[!out.entering->starts.empty()];
      }
      if (boot_->life().phase() == Phase::kEntering && OneIn(10)) boot_->Entered();
    }
  }
  EXPECT_GT(entries[true], 5);
  EXPECT_GT(entries[false], 5);
}

}  // namespace
}  // namespace tenure::member
