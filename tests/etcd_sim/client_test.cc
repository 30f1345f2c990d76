// Which errors the Client repeats a request after, and where it sends the next try.
#include "backends/etcd/rpc/client.h"

#include <algorithm>
#include <map>
#include <set>

#include "backends/etcd/rpc/tasks.h"
#include "backends/etcd/schema/coding.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/testing/world.h"
#include "tests/support/matchers.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

// Ends each call as a script says. Without a status, it stays silent.
class ScriptedChannel final : public Channel {
 public:
  using Script = std::function<std::optional<absl::Status>(Method)>;

  ScriptedChannel(Loop& loop, Script script) : loop_(loop), script_(std::move(script)) {}

  std::unique_ptr<Rpc> Start(Method method, const std::string& /*token*/, std::string /*request*/,
                             RpcHandlers handlers) override {
    auto rpc = std::make_unique<TimedRpc>();
    const std::optional<absl::Status> end = script_(method);
    if (!end.has_value()) return rpc;
    const std::string response =
        method == Method::kAuthenticate ? Encode(AuthenticateResponse{"token"}) : "";
    rpc->timer = loop_.At(loop_.Now() + absl::Milliseconds(1), [handlers, status = *end, response] {
      if (status.ok()) handlers.on_response(response);
      handlers.on_end(status);
    });
    return rpc;
  }

 private:
  struct TimedRpc final : Rpc {
    void Write(std::string /*request*/) override {}
    TimerHandle timer;
  };

  Loop& loop_;
  const Script script_;
};

class EtcdClient : public ::testing::Test {
 protected:
  void Start(ClientOptions options) {
    options.password = [] { return "secret"; };
    options.dialer = [this](const Target& target) {
      dialed_.push_back(target.address);
      return std::make_unique<ScriptedChannel>(
          loop_, [this, target](Method method) { return Serve(target.address, method); });
    };
    client_ = std::make_unique<Client>(loop_, std::move(options));
    dialed_.clear();
    logins_ = 0;
  }

  // Sends a write. kCancelled if it has no answer within `limit`.
  absl::Status Request(absl::Duration limit = absl::Seconds(10)) {
    retry_ = {};
    absl::Status result = absl::CancelledError("no answer");
    Tasks tasks;
    loop_.Post([&] { tasks.Spawn(Revoke(result)); });
    world_.RunFor(limit);
    return result;
  }

  for_testing::World world_{1};
  Loop& loop_ = world_.AddNode("client").loop();
  std::unique_ptr<Client> client_;
  RetryState retry_;
  std::map<Method, absl::Status> fails_once_;
  std::map<std::string, std::optional<absl::Status>> sick_;  // by address; no status: silent
  std::vector<std::string> dialed_;
  int logins_ = 0;

 private:
  std::optional<absl::Status> Serve(const std::string& address, Method method) {
    if (sick_.contains(address)) return sick_[address];
    logins_ += method == Method::kAuthenticate;
    return std::exchange(fails_once_[method], absl::OkStatus());
  }
  Task<> Revoke(absl::Status& result) {
    const absl::StatusOr<LeaseResponse> response =
        co_await client_->AskLease(Method::kLeaseRevoke, 1, retry_);
    result = response.status();
  }
};

// ---- The errors of etcd's api/v3rpc/rpctypes/error.go that Tenure's requests can get

absl::Status OldAuthRevision() {
  return absl::InvalidArgumentError("etcdserver: revision of auth store is old");
}
absl::Status TooManyRequests() {
  return absl::ResourceExhaustedError("etcdserver: too many requests");
}

std::vector<absl::Status> PassingErrors() {
  return {OldAuthRevision(),
          TooManyRequests(),
          absl::UnknownError("etcdserver: too many requests"),
          absl::UnknownError("raft proposal dropped"),
          absl::UnknownError("not a primary lessor"),
          absl::UnavailableError("etcdserver: no leader"),
          absl::UnavailableError("etcdserver: leader changed"),
          absl::UnavailableError("etcdserver: server stopped"),
          absl::UnavailableError("etcdserver: request timed out"),
          absl::UnavailableError("etcdserver: unhealthy cluster"),
          absl::FailedPreconditionError("etcdserver: not leader"),
          absl::FailedPreconditionError("etcdserver: not capable"),
          absl::FailedPreconditionError("etcdserver: lease already exists"),
          absl::FailedPreconditionError("etcdserver: rpc not supported for learner"),
          absl::DataLossError("etcdserver: corrupt cluster"),
          absl::CancelledError("etcdserver: request canceled"),
          absl::DeadlineExceededError("etcdserver: context deadline exceeded")};
}

TEST_F(EtcdClient, RepeatsARequestOrALoginAfterEachErrorThatPasses) {
  for (const absl::Status& error : PassingErrors()) {
    for (const std::string user : {"", "alice"}) {
      SCOPED_TRACE(error.ToString() + " for '" + user + "'");
      Start({.endpoints = {"a"}, .user = user});
      fails_once_ = {{Method::kAuthenticate, error}, {Method::kLeaseRevoke, error}};
      EXPECT_OK(Request());
      EXPECT_OK(client_->trouble());
    }
  }
}

TEST_F(EtcdClient, LeavesAMemberThatKeepsGivingSuchAnError) {
  for (const absl::Status& error : PassingErrors()) {
    SCOPED_TRACE(error.ToString());
    Start({.endpoints = {"a", "b"}});
    sick_.clear();
    ASSERT_OK(Request());
    sick_[dialed_.back()] = error;
    EXPECT_OK(Request(absl::Seconds(3)));
  }
}

TEST_F(EtcdClient, KeepsItsConnectionAndHasNoDoubtAfterOneRefusal) {
  Start({.endpoints = {"a", "b"}});
  for (const absl::Status& error : {OldAuthRevision(), TooManyRequests()}) {
    fails_once_[Method::kLeaseRevoke] = error;
    EXPECT_OK(Request());
    EXPECT_EQ(retry_.unresolved, 0);
  }
  EXPECT_EQ(dialed_.size(), 1U);
}

TEST_F(EtcdClient, LogsInAgainIfItsTokenIsRefused) {
  for (const absl::Status& error :
       {OldAuthRevision(), absl::UnauthenticatedError("etcdserver: invalid auth token"),
        absl::InvalidArgumentError("etcdserver: user name is empty")}) {
    Start({.endpoints = {"a"}, .user = "alice"});
    fails_once_[Method::kLeaseRevoke] = error;
    EXPECT_OK(Request());
    EXPECT_EQ(logins_, 2) << error;
  }
}

TEST_F(EtcdClient, ReportsEachErrorThatStays) {
  Start({.endpoints = {"a", "b"}});
  for (const absl::Status& error :
       {absl::PermissionDeniedError("etcdserver: permission denied"),
        absl::InvalidArgumentError("etcdserver: too many operations in txn request"),
        absl::InvalidArgumentError("etcdserver: request is too large"),
        absl::OutOfRangeError("etcdserver: mvcc: required revision has been compacted"),
        absl::ResourceExhaustedError("etcdserver: mvcc: database space exceeded"),
        absl::NotFoundError("etcdserver: requested lease not found")}) {
    fails_once_[Method::kLeaseRevoke] = error;
    EXPECT_THAT(Request(), for_testing::FailsWith(error.code(), std::string(error.message())));
  }
}

// ---- One name for several members

class EtcdName : public EtcdClient {
 protected:
  void StartByName(std::uint64_t seed = 0, std::vector<std::string> endpoints = {"name"}) {
    const Lookup lookup = [this](const std::string& endpoint, const auto& done) {
      if (endpoint != "name") return done(std::vector{endpoint});
      if (found_.ok()) std::next_permutation(found_->begin(), found_->end());
      lookups_.push_back(loop_.At(loop_.Now() + delay_, [done, found = found_] { done(found); }));
    };
    Start({.endpoints = std::move(endpoints), .lookup = lookup, .seed = seed});
  }
  // Each time, only the member in use stalls.
  void ExpectEachStallCostsOneTry() {
    for (int i = 0; i < 6; ++i) {
      sick_ = {{dialed_.back(), std::nullopt}};
      ASSERT_OK(Request(absl::Milliseconds(1300)));
    }
  }

  Addresses found_ = std::vector<std::string>{"a", "b", "c"};
  absl::Duration delay_ = absl::Milliseconds(1);
  std::vector<TimerHandle> lookups_;
};

TEST_F(EtcdName, RetryGoesToAnotherAddressInAnyOrderOfTheNameServer) {
  StartByName();
  ASSERT_OK(Request());
  ExpectEachStallCostsOneTry();
}

TEST_F(EtcdName, NameThatIsDeletedIsNotDialedAgain) {
  StartByName();
  ASSERT_OK(Request());
  found_ = absl::NotFoundError("no such host");
  sick_ = {{dialed_.back(), std::nullopt}};
  EXPECT_TRUE(absl::IsCancelled(Request()));
  EXPECT_EQ(dialed_.size(), 1U);
}

TEST_F(EtcdName, MoveIsFollowedAndTheOldAddressesAreForgotten) {
  StartByName();
  ASSERT_OK(Request());
  found_ = std::vector<std::string>{"d", "e"};
  ExpectEachStallCostsOneTry();
  EXPECT_THAT(std::set(dialed_.begin() + 1, dialed_.end()), ::testing::ElementsAre("d", "e"));
}

TEST_F(EtcdName, NameIsLookedUpAgainWhileAllIsWell) {
  StartByName();
  ASSERT_OK(Request());
  lookups_.clear();
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(lookups_.size(), 2U);
}

TEST_F(EtcdName, LookupThatOutlastsATryStillCounts) {
  delay_ = absl::Seconds(5);
  StartByName();
  EXPECT_OK(Request(absl::Seconds(7)));
}

TEST_F(EtcdName, UnknownNameIsReportedAndTriedAgain) {
  found_ = absl::NotFoundError("name: no such host");
  StartByName();
  EXPECT_TRUE(absl::IsCancelled(Request()));
  EXPECT_EQ(client_->trouble(), absl::UnavailableError("etcd at name: no such host"));
  found_ = std::vector<std::string>{"a"};
  EXPECT_OK(Request());
}

TEST_F(EtcdName, SilentNameServerDoesNotHideAnotherEndpoint) {
  delay_ = absl::Hours(1);
  for (std::uint64_t seed = 0; seed < 8; ++seed) {
    StartByName(seed, {"name", "a"});
    EXPECT_OK(Request(absl::Milliseconds(300)));
  }
}

TEST_F(EtcdName, NetworkThatDropsIpv6CostsOneShortTry) {
  found_ = std::vector<std::string>{"[a]", "[b]", "[c]", "a", "b", "c"};
  sick_ = {{"[a]", std::nullopt}, {"[b]", std::nullopt}, {"[c]", std::nullopt}};
  for (std::uint64_t seed = 0; seed < 16; ++seed) {
    StartByName(seed);
    EXPECT_OK(Request(absl::Milliseconds(300)));
  }
}

}  // namespace
}  // namespace tenure::etcd
