#include "transport/streams/outage_probe.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>

#include "tenure/testing/world.h"

namespace tenure::net {
namespace {

// A link that has asked at the time zero, and hears nothing.
class OutageProbeTest : public ::testing::Test {
 protected:
  OutageProbeTest() { probe_.OnAsked(); }

  std::shared_ptr<void> Dial(const std::function<void(bool)>& done) {
    ++dials_;
    const absl::Duration takes = handshake_(world_.now());
    const bool answered = takes < kConnectTimeout;
    return std::make_shared<TimerHandle>(loop_.At(
        loop_.Now() + (answered ? takes : kConnectTimeout), [done, answered] { done(answered); }));
  }
  void DropPacketsUntil(absl::Duration end) {
    handshake_ = [end](absl::Duration now) {
      absl::Duration arrives = now;
      while (arrives < end) arrives += absl::Seconds(1);  // TCP repeats its SYN
      return arrives - now + absl::Milliseconds(2);
    };
  }

  static constexpr absl::Duration kConnectTimeout = absl::Seconds(2);
  for_testing::World world_{1};
  Loop& loop_ = world_.AddNode("member").loop();
  std::function<absl::Duration(absl::Duration now)> handshake_;
  int dials_ = 0;
  std::optional<absl::Duration> recovered_at_;
  OutageProbe probe_{loop_, [this](const auto& done) { return Dial(done); },
                     [this] { recovered_at_ = world_.now(); }};
};

TEST_F(OutageProbeTest, LinkRecoversWithinAnIntervalAfterAShortOutage) {
  for (absl::Duration outage = absl::Seconds(0.9); outage < absl::Seconds(4);
       outage += absl::Milliseconds(70)) {
    const absl::Duration end = world_.now() + outage;
    DropPacketsUntil(end);
    probe_.OnAsked();
    recovered_at_.reset();
    world_.RunFor(outage + OutageProbe::kInterval + absl::Milliseconds(10));
    EXPECT_GE(recovered_at_, end) << outage;
    world_.RunFor(absl::Seconds(1));
  }
}

TEST_F(OutageProbeTest, LongOutageCostsFewDials) {
  DropPacketsUntil(absl::Hours(1));
  world_.RunFor(absl::Minutes(65));
  EXPECT_TRUE(recovered_at_.has_value());
  EXPECT_LT(dials_, 150);
}

TEST_F(OutageProbeTest, SlowLinkIsKept) {
  for (const int milliseconds : {1, 150, 200, 450, 1900}) {
    handshake_ = [=](absl::Duration /*now*/) { return absl::Milliseconds(milliseconds); };
    dials_ = 0;
    probe_.Reset();
    probe_.OnAsked();
    world_.RunFor(absl::Minutes(1));
    EXPECT_EQ(recovered_at_, std::nullopt) << milliseconds;
    EXPECT_LE(dials_, milliseconds / 200 + 2) << milliseconds;
  }
}

TEST_F(OutageProbeTest, LinkThatAnswersByItselfIsKept) {
  DropPacketsUntil(absl::Seconds(2));
  world_.RunFor(absl::Seconds(2));
  probe_.Reset();
  const int dials = dials_;
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(recovered_at_, std::nullopt);
  EXPECT_EQ(dials_, dials);
}

TEST_F(OutageProbeTest, BusyLinkCausesNoDial) {
  for (int round = 0; round < 100; ++round) {
    world_.RunFor(absl::Milliseconds(550));
    probe_.Reset();
    probe_.OnAsked();
  }
  EXPECT_EQ(dials_, 0);
}

}  // namespace
}  // namespace tenure::net
