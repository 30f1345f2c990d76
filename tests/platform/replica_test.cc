// Runs examples/replica.cc without a platform.
#include <signal.h>

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/platform/pod.h"
#include "tests/platform/programs.h"
#include "tests/support/process.h"

namespace tenure::platform {
namespace {

TEST(ReplicaExampleTest, RunsJobAloneInMemoryAnswersProbesAndEndsOnSigterm) {
  process::Process replica({TENURE_BIN_DIR "/replica", "127.0.0.1:0"},
                           {.environment = {"TENURE_CLUSTER=memory:"}});
  ASSERT_TRUE(replica.AwaitOut("round of term")) << replica.err();
  const std::string log = replica.err();
  const std::string before_port = "answers probes on port ";
  ASSERT_THAT(log, ::testing::HasSubstr(before_port));
  const int port = std::stoi(log.substr(log.find(before_port) + before_port.size()));
  const std::string address = "127.0.0.1:" + std::to_string(port);
  EXPECT_TRUE(IsServing(address, "liveness"));
  EXPECT_TRUE(Poll([&] { return IsServing(address, "readiness"); }));
  EXPECT_FALSE(IsServing(address, "other"));
  replica.Signal(SIGTERM);
  EXPECT_EQ(replica.Wait().status, 0) << replica.err();
}

TEST(ReplicaExampleTest, WithoutClusterNamesTheVariableAndFails) {
  const process::Result result = process::Process({TENURE_BIN_DIR "/replica", "127.0.0.1:0"},
                                                  {.environment = {"TENURE_CLUSTER="}})
                                     .Wait();
  EXPECT_EQ(result.status, 1);
  EXPECT_THAT(result.err, ::testing::HasSubstr("TENURE_CLUSTER"));
}

}  // namespace
}  // namespace tenure::platform
