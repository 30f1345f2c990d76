// A careless operator recovers random members: several at once, on both sides of a partition, and
// while members lose their data and restart. The operator never declares a member lost. Then only
// one cluster grants at a time, and all members end in the same cluster.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gtest/gtest.h"
#include "machine/codec.h"
#include "tests/member/cluster.h"
#include "tests/support/sanitized.h"

namespace tenure::member {
namespace {

using testing::World;

constexpr absl::Duration kTtl = absl::Seconds(3);

class CarelessOperator {
 public:
  explicit CarelessOperator(std::uint64_t seed)
      : world_(seed), cluster_(world_, {.durable = world_.Chance(0.3)}) {
    cluster_.options().change = [](MemberOptions& options) { options.ttl_max = kTtl; };
  }

  void Run() {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    cluster_.options().assert_new = false;  // from now on, holders of earlier grants may exist
    for (int step = 0; step < 60 && !::testing::Test::HasFailure(); ++step) {
      Next();
      world_.RunFor(world_.RandomDuration(absl::Milliseconds(10), absl::Seconds(2)));
      TryLock(Any());
    }
    ExpectOneClusterInTheEnd();
    if (::testing::Test::HasFailure()) ADD_FAILURE() << absl::StrJoin(story_, "\n");
  }
  int recoveries() const { return recoveries_; }
  int grants() const { return static_cast<int>(holds_.size()); }

 private:
  struct Hold {
    Revision token = 0;
    absl::Duration until;  // the holder may rely on the lock until then
    ClusterId cluster;
  };

  int Any() { return static_cast<int>(world_.RandomBelow(3)); }
  void AddToStory(const std::string& what) {
    story_.push_back(absl::StrCat(absl::FormatDuration(world_.now()), " ", what));
  }

  void Next() {
    const int i = Any();
    const std::string& name = cluster_.name(i);
    switch (world_.RandomBelow(6)) {
      case 0:
        if (!cluster_.running(i)) return Start(i);
        AddToStory(absl::StrCat(name, " is killed"));
        return cluster_.Kill(i);
      case 1:
        for (const int each : {i, Any()}) {
          if (cluster_.running(each)) cluster_.Kill(each);
          Start(each);
        }
        return;
      case 2:
        cut_[i] = !cut_[i];
        AddToStory(absl::StrCat(name, cut_[i] ? " is cut off" : " is reached again"));
        return cluster_.Isolate(i, cut_[i]);
      case 3:
        return Start(i);
      default:
        return Recover({i, Any()});
    }
  }
  // Acts like a service manager: starts a member that is down or has stopped itself.
  void Start(int i) {
    if (cluster_.running(i) && cluster_.stopped(i).ok()) return;
    if (cluster_.running(i)) cluster_.Kill(i);
    AddToStory(absl::StrCat(cluster_.name(i), " starts"));
    cluster_.Start(i);
  }

  // Asks each of these members, at the same time, to recover the cluster from its own data.
  void Recover(const std::vector<int>& members) {
    std::vector<std::pair<std::unique_ptr<Caller>, std::uint64_t>> asked;
    for (const int i : members) {
      if (!cluster_.running(i)) continue;
      std::unique_ptr<Caller> caller = Caller::Port(cluster_, i);
      Command command;
      command.operation = ChangeMembers{.action = MemberAction::kRecover, .name = cluster_.name(i)};
      const std::uint64_t id =
          caller->Send({.kind = RequestKind::kMember, .command = machine::EncodeCommand(command)});
      asked.emplace_back(std::move(caller), id);
    }
    for (const auto& [caller, id] : asked) {
      const ClientReply reply = caller->Await(id, absl::Seconds(10));
      const absl::StatusOr<Reply> answer = machine::DecodeReply(reply.reply);
      const bool done =
          reply.refusal == Refusal::kNone && answer.ok() && answer->code == ReplyCode::kOk;
      recoveries_ += done ? 1 : 0;
      AddToStory(absl::StrCat("recover: ", done          ? "done"
                                           : answer.ok() ? answer->message
                                                         : reply.message));
    }
  }

  // Sends a command and waits one second. Returns an empty reply if the member refuses or is
  // silent.
  static Reply Ask(Caller& caller, const Command& command) {
    const ClientReply reply = caller.Await(caller.Write(command), absl::Seconds(1));
    const absl::StatusOr<Reply> decoded = machine::DecodeReply(reply.reply);
    if (reply.id == 0 || reply.refusal != Refusal::kNone || !decoded.ok()) return {};
    return *decoded;
  }

  // A client asks member `i` for the lock. It releases the lock, or keeps it until the lease ends.
  void TryLock(int i) {
    if (!cluster_.running(i)) return;
    const auto caller = Caller::Port(cluster_, i);
    Session session;
    session.key = {0xca1e, ++keys_};
    const absl::Duration since = world_.now();
    const Reply opened = Ask(*caller, session.Open(kTtl));
    if (As<SessionOpened>(opened) == nullptr) return;
    session.id = As<SessionOpened>(opened)->session;
    const Reply reply = Ask(*caller, session.Acquire("door", absl::ZeroDuration()));
    const auto* granted = As<LockGranted>(reply);
    if (granted == nullptr) return;
    const ClusterId cluster = cluster_.Status(i).cluster;
    AddToStory(absl::StrCat("cluster ", cluster.ToString(), " grants ", granted->token));
    for (const Hold& hold : holds_) {
      EXPECT_GT(granted->token, hold.token) << "after that of cluster " << hold.cluster.ToString();
      EXPECT_LE(hold.until, world_.now())
          << hold.token << " of cluster " << hold.cluster.ToString() << " is held";
    }
    holds_.push_back({granted->token, since + kTtl, cluster});
    if (world_.Chance(0.5)) return;
    if (As<LockReleased>(Ask(*caller, session.Release("door", granted->token))) != nullptr)
      holds_.back().until = world_.now();
  }

  // The operator follows the advice of `status` until all members are in one cluster.
  void ExpectOneClusterInTheEnd() {
    for (int i = 0; i < 3; ++i) {
      cluster_.Isolate(i, false);
      Start(i);
    }
    AddToStory("all are there");
    for (int tries = 0; tries < 20; ++tries) {
      if (cluster_.AwaitLeader(absl::Seconds(10)) && AwaitAll()) return cluster_.CheckHashes();
      for (int i = 0; i < 3; ++i) Start(i);
      for (int i = 0; i < 3; ++i) {
        const std::string message = cluster_.Status(i).message;
        AddToStory(absl::StrCat(cluster_.name(i), " says: ", message));
        const std::size_t at = message.find("member recover n");
        if (at == std::string::npos) continue;
        Recover({message[at + 16] - '1'});
        break;
      }
    }
    ADD_FAILURE() << "the members did not end up in one cluster";
  }
  bool AwaitAll() {
    return world_.RunUntil(
        [&] {
          const int leader = cluster_.Leader();
          if (leader < 0) return false;
          const ClusterStatus status = cluster_.Status(leader);
          return status.may_stop_one && std::count_if(status.members.begin(), status.members.end(),
                                                      [](const MemberStatus& member) {
                                                        return member.role == "leader" ||
                                                               member.role == "follower";
                                                      }) == 3;
        },
        absl::Seconds(10));
  }

  World world_;
  Cluster cluster_;
  bool cut_[3] = {};
  std::uint64_t keys_ = 0;
  std::vector<Hold> holds_;
  int recoveries_ = 0;
  std::vector<std::string> story_;
};

// The parameter selects a block of seeds.
class CarelessOperatorTest : public ::testing::TestWithParam<int> {};

TEST_P(CarelessOperatorTest, RandomRecoveriesUnderFaultsNeverLetTwoClustersGrantALockAtOnce) {
  constexpr int kSeeds = testing::kSanitized ? 10 : 50;
  int recoveries = 0;
  int grants = 0;
  for (int seed = 0; seed < kSeeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    CarelessOperator careless(static_cast<std::uint64_t>(GetParam() * kSeeds + seed));
    careless.Run();
    recoveries += careless.recoveries();
    grants += careless.grants();
  }
  // Checks that the runs had enough recoveries and grants to be meaningful.
  EXPECT_GT(recoveries, kSeeds / 20);
  EXPECT_GT(grants, kSeeds * 4);
}

INSTANTIATE_TEST_SUITE_P(Seeds, CarelessOperatorTest, ::testing::Range(0, 1));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, CarelessOperatorTest, ::testing::Range(1, 20));

}  // namespace
}  // namespace tenure::member
