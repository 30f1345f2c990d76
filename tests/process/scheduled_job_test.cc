// A ScheduledJob on three real replicas with disks, whose clocks are up to 0.7 s apart.
#include <signal.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

class ScheduledJobProcessTest : public ProcessTest {
 protected:
  std::string Address(int i) const { return absl::StrCat("127.0.0.1:", ports_[i]); }

  void Start(int i) {
    output_ += replicas_[i].pid() == 0 ? "" : replicas_[i].out();
    const std::string name = Cluster::Name(i);
    const std::filesystem::path program = std::filesystem::path(kProgram).parent_path();
    replicas_[i] = Process({program / "job_replica", Path(""), absl::StrCat(350 * i, "ms")},
                           {.environment = {"TENURE_ID=" + name, "TENURE_DATA=" + Path(name),
                                            absl::StrCat("TENURE_CLUSTER=n1=", Address(0),
                                                         ",n2=", Address(1), ",n3=", Address(2))}});
  }
  Result Ask(std::vector<std::string> arguments) const {
    return RunTenure(std::move(arguments),
                     absl::StrCat(Address(0), ",", Address(1), ",", Address(2)));
  }

  std::string KeyOf(int tick) const {
    return absl::FormatTime("report@%Y-%m-%dT%H:%M:%S+00:00", first_ + absl::Seconds(tick),
                            absl::UTCTimeZone());
  }
  void LetClocksReach(int tick) const {
    std::ofstream(Path("new")) << absl::ToUnixMillis(first_ + absl::Seconds(tick + 0.8));
    std::filesystem::rename(Path("new"), Path("limit"));
  }
  bool IsDone(int tick) const {
    const Result key = Ask({"inspect", "key", KeyOf(tick), "--scope=report:ticks", "--json"});
    return key.status == 0 && nlohmann::json::parse(key.out)["state"] == "done";
  }
  // Returns the replica whose run of `tick` goes on.
  int Hold(int tick) {
    std::ofstream(Path("hold")).close();
    LetClocksReach(tick);
    int i = 0;
    EXPECT_TRUE(Eventually([&] {
      return absl::StrContains(replicas_[i = (i + 1) % 3].out(), "holds " + KeyOf(tick));
    }));
    return i;
  }
  void Deploy(int i) {
    EXPECT_TRUE(Eventually([&] { return Ask({"status", "--may-stop-one"}).status == 0; }));
    replicas_[i].Signal(SIGTERM);
    EXPECT_EQ(replicas_[i].Wait().status, 0);
    Start(i);
  }

  const std::vector<int> ports_ = FreePorts(3);
  const absl::Time first_ = absl::FromUnixSeconds(absl::ToUnixSeconds(absl::Now()));
  std::array<Process, 3> replicas_;
  std::string output_;  // of the processes that have ended
};

TEST_F(ScheduledJobProcessTest, TwentyTicksHaveTwentyOutcomesThroughARestartAKillAndAPause) {
  LetClocksReach(0);
  for (int i = 0; i < 3; ++i) Start(i);
  ASSERT_EQ(Ask({"init"}).status, 0) << replicas_[0].err();
  for (int tick = 0; tick < 20; ++tick) {
    const int runner = tick == 4 || tick == 9 || tick == 13 ? Hold(tick) : -1;
    LetClocksReach(tick);
    if (tick == 4) {
      for (int step = 0; step < 3; ++step) Deploy((runner + step) % 3);
    }
    if (tick == 9) replicas_[runner].Kill();
    if (tick == 13) replicas_[runner].Pause();
    ASSERT_TRUE(Eventually([&] { return IsDone(tick); })) << tick << replicas_[0].err();
    if (tick == 9) Start(runner);
    if (tick == 13) replicas_[runner].Resume();
  }

  for (const Process& replica : replicas_) output_ += replica.out();
  const std::vector<std::string> lines = absl::StrSplit(output_, '\n');
  for (int tick = 0; tick < 20; ++tick)
    EXPECT_THAT(lines, ::testing::Contains("does " + KeyOf(tick)).Times(1));
}

}  // namespace
}  // namespace tenure::process
