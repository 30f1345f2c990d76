// Copies of examples/replica.cc with a session file. No lease ends during these tests.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <string>

#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::process::session_file {
namespace {

class TakeoverTest : public ProcessTest {
 protected:
  TakeoverTest() { EXPECT_TRUE(first_.AwaitOut("round of term")); }

  Process Copy(const std::string& name, const std::string& file) const {
    return Process({std::filesystem::path(kProgram).replace_filename("replica"), "127.0.0.1:0"},
                   {.environment = {"TENURE_CLUSTER=" + uri_, "TENURE_ID=" + name,
                                    "TENURE_SESSION_TTL=1h", "TENURE_SESSION_FILE=" + file}});
  }
  std::string Leader() const { return election_.Leader().value().value_or(ElectedLeader()).value; }

  Cluster cluster_{{.flags = {"--ttl-max=1h"}}};
  const std::string uri_ = "tenure://" + cluster_.endpoints();
  const Election election_ = Open(uri_).value().election("job");
  const std::string file_ = Path("sessions");
  Process first_ = Copy("first", file_);
};

TEST_F(TakeoverTest, RestartEndsTheEarlierSessionsOnceTheClusterCanSpareAVoter) {
  const int follower = cluster_.AllBut(cluster_.AwaitLeader()).front();
  cluster_.member(follower).Kill();
  first_.Kill();
  Process second = Copy("second", file_);
  ASSERT_TRUE(second.AwaitErr("another crash could cost the cluster its quorum"));
  EXPECT_EQ(Leader(), "first");
  second.Kill();
  Process third = Copy("third", file_);
  cluster_.Restart(follower);
  EXPECT_TRUE(third.AwaitOut("round of term"));
  EXPECT_TRUE(third.AwaitErr("the sessions of its earlier process have ended"));
}

TEST_F(TakeoverTest, PausedLeaderKeepsItsTermBesideTheSameACopiedAndADeletedFile) {
  first_.Pause();
  Process twin = Copy("twin", file_);
  EXPECT_TRUE(twin.AwaitErr("another replica has its lock"));
  std::filesystem::copy_file(file_, Path("copy"));
  std::filesystem::remove(file_);
  for (const char* name : {"copy", "sessions"}) {
    Process other = Copy(name, Path(name));
    ASSERT_TRUE(Eventually([&] {
      return std::ranges::count(election_.Describe().value().candidates, name, &Candidate::value) >
             0;
    }));
    // Its restart ends all that the file has by now, and says when it is done.
    other.Kill();
    EXPECT_TRUE(Copy(name, Path(name)).AwaitErr("the sessions of its earlier process have ended"));
    EXPECT_EQ(Leader(), "first");
  }
}

}  // namespace
}  // namespace tenure::process::session_file
