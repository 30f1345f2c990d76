// Any valid options give a genesis from which a state machine can start, at the first start and in
// a disaster recovery.
#include "member/bootstrap/genesis.h"

#include <cstdint>
#include <limits>
#include <string>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "machine/codec.h"
#include "machine/machine.h"
#include "raft/prng.h"
#include "tenure/member_options.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

constexpr Revision kTokensEnd = Revision{1} << 53;

// A random number of any magnitude, often next to a power of two.
std::uint64_t AnyNumber(raft::Prng& prng) {
  const std::uint64_t power = std::uint64_t{1} << prng.Below(64);
  const std::uint64_t kind = prng.Below(4);
  return kind == 0 ? power - 1 : kind == 1 ? power : kind == 2 ? 0 - power : prng.Next() % power;
}

struct RandomGenesis {
  bool valid = false;
  absl::StatusOr<machine::Genesis> genesis;
};

RandomGenesis MakeAny(raft::Prng& prng, MemberOptions& options) {
  options.id = "n1";
  options.cluster = "n1=h:1";
  options.revision_floor = AnyNumber(prng);
  if (prng.Below(2) == 0)
    options.ttl_max = absl::Nanoseconds(static_cast<std::int64_t>(AnyNumber(prng)));
  if (prng.Below(2) == 0) options.clock_drift_max = static_cast<double>(prng.Below(300)) / 1000;
  const absl::Time wall = absl::FromUnixSeconds(1'767'225'600 + prng.Below(900'000'000));
  const bool valid = ValidateMemberOptions(options).ok();
  return {valid, MakeGenesis({options.ttl_max, options.clock_drift_max, prng.Below(2) == 0,
                              options.revision_floor},
                             wall)};
}

TEST(GenesisTest, ValidOptionsAlwaysGiveAGenesisThatAMachineCanApply) {
  raft::Prng prng(7);
  int started = 0;
  for (int i = 0; i < 20'000; ++i) {
    MemberOptions options;
    const RandomGenesis first = MakeAny(prng, options);
    if (!first.valid) continue;
    ASSERT_OK(first.genesis);
    ++started;
    const auto read = machine::DecodeGenesis(machine::EncodeGenesis(*first.genesis));
    ASSERT_OK(read);
    machine::Machine machine;
    ASSERT_OK(machine.Start(*read, 0)) << options.revision_floor;
    ASSERT_GT(machine.revision(), options.revision_floor);
    MemberOptions later;
    for (int recoveries = 0; recoveries < 3; ++recoveries) {
      const RandomGenesis next = MakeAny(prng, later);
      if (!next.valid) continue;
      const Revision before = machine.revision();
      const auto recovered = machine.StartRecovered(*next.genesis, 0);
      ASSERT_OK(recovered) << before << ' ' << recovered.status();
      ASSERT_GT(machine.revision(), before);
      ASSERT_LT(machine.revision(), kTokensEnd);
    }
  }
  EXPECT_GT(started, 1'000);
}

TEST(GenesisTest, RevisionFloorThatLeavesTooFewTokensIsRefused) {
  MemberOptions options;
  options.id = "n1";
  options.cluster = "n1=h:1";
  for (const Revision floor : {kRevisionFloorMax + 1, kTokensEnd - 1, kTokensEnd, ~Revision{0}}) {
    options.revision_floor = floor;
    EXPECT_TRUE(absl::IsInvalidArgument(ValidateMemberOptions(options))) << floor;
  }
  options.revision_floor = kRevisionFloorMax;
  EXPECT_OK(ValidateMemberOptions(options));
}

TEST(GenesisTest, WallClockBefore2026OrSoLateThatTokensPass2To53IsRefused) {
  const absl::Time first = absl::FromCivil(absl::CivilYear(2026), absl::UTCTimeZone());
  const absl::Time end =
      absl::FromCivil(absl::CivilYear(2020), absl::UTCTimeZone()) + absl::Seconds(kTokensEnd >> 22);
  EXPECT_TRUE(absl::IsFailedPrecondition(MakeGenesis({}, first - absl::Seconds(1)).status()));
  EXPECT_OK(MakeGenesis({}, first));
  EXPECT_OK(MakeGenesis({}, end - absl::Seconds(1)));
  EXPECT_TRUE(absl::IsFailedPrecondition(MakeGenesis({}, end).status()));
}

TEST(GenesisTest, MaximumTtlBecomesALimitOfTheCluster) {
  const auto genesis =
      MakeGenesis({.ttl_max = absl::Seconds(7)}, absl::FromUnixSeconds(1'790'000'000));
  EXPECT_EQ(genesis.value().limits.ttl_max_ns, 7'000'000'000);
}

TEST(GenesisTest, GrantDelayForAnInfiniteTtlSaturatesInsteadOfOverflowing) {
  for (const double drift : {0.0, 0.2})
    EXPECT_EQ(HoldBackNs(absl::InfiniteDuration(), drift),
              std::numeric_limits<std::int64_t>::max());
}

}  // namespace
}  // namespace tenure::member
