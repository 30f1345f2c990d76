// Tests members that have more clients than their limit of open files allows.
#include <sys/resource.h>

#include <algorithm>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/watch.h"
#include "transport/streams/client_link.h"
#ifdef TENURE_WITH_HTTP2
#include "transport/http2/epoll_loop.h"
#else
#include "transport/grpc/grpc_loop.h"
#endif

namespace tenure::process {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;

#ifdef TENURE_WITH_HTTP2
using ClientLoop = net::EpollLoop;
#else
using ClientLoop = net::GrpcLoop;
#endif

// Many clients on one thread. Each sends one request and stays connected.
class Crowd {
 public:
  // Returns when every client has got an answer or was disconnected.
  Crowd(const std::vector<std::string>& addresses, int size_each) {
    for (const std::string& address : addresses) {
      for (int i = 0; i < size_each; ++i) {
        visitors_.push_back(std::make_unique<Visitor>(this));
        Visitor* const visitor = visitors_.back().get();
        loop_.RunOnLoop([&] {
          visitor->link = net::ConnectClientLink(&loop_, address, visitor);
          visitor->link->Send({{.id = 1}});
        });
      }
    }
    std::unique_lock<std::mutex> lock(mutex_);
    settled_changed_.wait(lock, [this] { return settled_ == visitors_.size(); });
  }
  ~Crowd() {
    loop_.RunOnLoop([this] { visitors_.clear(); });
  }

  // The error messages of the clients that were disconnected.
  std::vector<std::string> refusals() {
    std::lock_guard<std::mutex> lock(mutex_);
    return refusals_;
  }

 private:
  struct Visitor final : LinkSink {
    explicit Visitor(Crowd* its_crowd) : crowd(its_crowd) {}
    void OnConnected(std::string) override {}
    void OnMessage(ServerMessage) override { Settle(); }
    void OnClosed(absl::Status why) override {
      {
        std::lock_guard<std::mutex> lock(crowd->mutex_);
        crowd->refusals_.emplace_back(why.message());
      }
      Settle();
    }
    void Settle() {
      if (std::exchange(settled, true)) return;
      std::lock_guard<std::mutex> lock(crowd->mutex_);
      ++crowd->settled_;
      crowd->settled_changed_.notify_all();
    }

    Crowd* const crowd;
    bool settled = false;
    std::unique_ptr<Link> link;
  };

  std::mutex mutex_;
  std::condition_variable settled_changed_;
  std::size_t settled_ = 0;
  std::vector<std::string> refusals_;
  ClientLoop loop_;
  std::vector<std::unique_ptr<Visitor>> visitors_;
};

// The remaining lease of the only session, in seconds. 0 if there is no session.
double LeaseLeft(const Cluster& cluster) {
  const Result inspected = RunTenure({"inspect", "sessions", "--json"}, cluster.endpoints());
  const nlohmann::json all = nlohmann::json::parse(inspected.out, nullptr, /*exceptions=*/false);
  if (!all.is_object() || all["sessions"].empty()) return 0;
  return all["sessions"][0]["expires_in_seconds"];
}

class OpenFileLimitTest : public ProcessTest {};

TEST_F(OpenFileLimitTest, HolderKeepsLockThroughFailoverWhileMembersRefuseNewClients) {
  Cluster cluster;
  const rlimit few = {192, 192};
  for (int i = 0; i < cluster.size(); ++i) {
    ASSERT_EQ(prlimit(cluster.member(i).pid(), RLIMIT_NOFILE, &few, nullptr), 0);
  }
  Process holder = Tenure({"lock", "a", "--ttl=5s", "--", "cat"}, cluster.endpoints(),
                          {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready")) << holder.err();

  const int leader = cluster.AwaitLeader();
  Crowd crowd({cluster.address(0), cluster.address(1), cluster.address(2)}, 120);
  EXPECT_THAT(crowd.refusals(), Contains(HasSubstr("no room for more clients")));
  EXPECT_TRUE(cluster.member(leader).AwaitErr("connections refused: "));

  // The surviving members must reach each other now, and the holder must reach one of them. A lease
  // of 5 s is long enough for that.
  cluster.member(leader).Kill();
  cluster.AwaitLeader(cluster.AllBut(leader), leader);
  // A new leader extends each lease once when it takes over, without any renewal. So only a second
  // increase of the remaining lease proves that the holder has renewed it.
  double left = LeaseLeft(cluster);
  int renewals = 0;
  EXPECT_TRUE(Eventually([&] {
    const double before = std::exchange(left, LeaseLeft(cluster));
    renewals += left > before ? 1 : 0;
    return renewals == 2;
  })) << "the holder did not renew its lease: "
      << holder.err();
  EXPECT_EQ(cluster.Lock("a")["held"], true);
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 0);
}

TEST_F(OpenFileLimitTest, MemberRaisesItsSoftLimitOfOpenFilesToHardLimit) {
  rlimit own = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &own), 0);
  const rlimit low = {std::min<rlim_t>(256, own.rlim_max / 2), own.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  Cluster cluster({.members = 1});
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &own), 0);
  rlimit raised = {};
  ASSERT_EQ(prlimit(cluster.member(0).pid(), RLIMIT_NOFILE, nullptr, &raised), 0);
  EXPECT_EQ(raised.rlim_cur, own.rlim_max);
}

}  // namespace
}  // namespace tenure::process
