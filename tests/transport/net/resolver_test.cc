// Tests the resolver in virtual time, with lookups that end when the test says so.
#include "transport/net/resolver.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <resolv.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstddef>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tenure/testing/world.h"

namespace tenure::net {
namespace {

using ::testing::HasSubstr;

class StaleAddressTest : public ::testing::Test {
 protected:
  using Work = absl::AnyInvocable<void() &&>;
  static constexpr char kName[] = "alpha:1";

  // Leaves kName with an answer that has long expired.
  StaleAddressTest() {
    Prefetch(kName);
    EndLastLookup(Found({"old"}));
    world_.RunFor(absl::Hours(24 * 100));
  }

  static Addresses Found(std::vector<std::string> addresses) { return addresses; }
  void OnLoop(Work work) {
    loop_.Post(std::move(work));
    world_.RunFor(absl::Milliseconds(1));
  }
  void Prefetch(const std::string& name) {
    OnLoop([&] { resolver_.Prefetch(name); });
  }
  void Skip(const std::string& target) {
    OnLoop([&] { resolver_.Skip(kName, target); });
  }
  // Returns the answer, or "waits". A later answer goes into `answer_`.
  std::string Resolve(const std::string& name = kName) {
    answer_ = "waits";
    OnLoop([&] {
      resolver_.Resolve(name, [this](const Addresses& found) {
        answer_ = found.ok() ? absl::StrJoin(*found, ",") : found.status().ToString();
      });
    });
    return answer_;
  }
  void EndLastLookup(Addresses result) {
    ASSERT_FALSE(lookups_.empty());
    result_ = std::move(result);
    Work lookup = std::move(lookups_.back());
    lookups_.pop_back();
    OnLoop(std::move(lookup));
  }

  for_testing::World world_{1};
  Loop& loop_ = world_.AddNode("a").loop();
  std::vector<Work> lookups_;  // under way
  Addresses result_;
  std::string answer_;
  Resolver resolver_{&loop_, [this](const std::string&) { return result_; },
                     [this](Work lookup) {
                       lookups_.push_back(std::move(lookup));
                       return absl::OkStatus();
                     }};
};

TEST_F(StaleAddressTest, PromptAnswerReplacesThem) {
  EXPECT_EQ(Resolve(), "waits");
  EndLastLookup(Found({"new"}));
  EXPECT_EQ(answer_, "new");
  EXPECT_TRUE(resolver_.IsCurrent(kName));
}

TEST_F(StaleAddressTest, FailedLookupGivesThemAndIsRepeatedAfterASecond) {
  Resolve();
  EndLastLookup(absl::UnavailableError("SERVFAIL"));
  EXPECT_EQ(answer_, "old");
  EXPECT_FALSE(resolver_.IsCurrent(kName));
  Skip("old");
  EXPECT_EQ(Resolve(), "old");
  EXPECT_TRUE(lookups_.empty());
  world_.RunFor(absl::Seconds(1));
  Resolve();
  EndLastLookup(Found({"new"}));
  EXPECT_EQ(answer_, "new");
}

TEST_F(StaleAddressTest, HangingLookupDelaysOnlyTheFirstCallerAndItsLateAnswerCounts) {
  Resolve();
  world_.RunFor(absl::Milliseconds(100));
  EXPECT_EQ(answer_, "old");
  EXPECT_EQ(Resolve(), "old");
  EXPECT_EQ(lookups_.size(), 1U);
  EndLastLookup(Found({"new"}));
  Skip("old");
  EXPECT_EQ(Resolve(), "new");
}

TEST_F(StaleAddressTest, AnswerThatTheNameDoesNotExistDeletesThem) {
  Resolve();
  EndLastLookup(absl::NotFoundError("NXDOMAIN"));
  EXPECT_EQ(answer_, "NOT_FOUND: NXDOMAIN");
  world_.RunFor(absl::Seconds(1));
  Resolve();
  EndLastLookup(absl::UnavailableError("SERVFAIL"));
  EXPECT_EQ(answer_, "NOT_FOUND: SERVFAIL");
}

TEST_F(StaleAddressTest, OvertakenLookupDoesNotBringThemBack) {
  Resolve();
  world_.RunFor(absl::Seconds(10));
  Resolve();
  EndLastLookup(Found({"new"}));
  EndLastLookup(Found({"old"}));
  EXPECT_EQ(Resolve(), "new");
}

TEST_F(StaleAddressTest, AddressThatFailedStaysLastWhileLookupsFail) {
  Resolve();
  EndLastLookup(Found({"dead", "alive"}));
  Skip("dead");
  Skip("dead");
  Resolve();
  EndLastLookup(absl::UnavailableError("SERVFAIL"));
  EXPECT_EQ(answer_, "alive,dead");
}

TEST_F(StaleAddressTest, CallerOfAnUnknownNameDoesNotWaitForEver) {
  Resolve("beta:1");
  world_.RunFor(absl::Seconds(9));
  EXPECT_EQ(answer_, "waits");
  world_.RunFor(absl::Seconds(1));
  EXPECT_THAT(answer_, HasSubstr("no answer from the name server"));
}

TEST_F(StaleAddressTest, PrefetchAsksAtMostEveryTenSeconds) {
  Prefetch(kName);
  EndLastLookup(absl::UnavailableError("SERVFAIL"));
  world_.RunFor(absl::Seconds(9));
  Prefetch(kName);
  EXPECT_TRUE(lookups_.empty());
  world_.RunFor(absl::Seconds(1));
  Prefetch(kName);
  EXPECT_EQ(lookups_.size(), 1U);
}

TEST_F(StaleAddressTest, PrefetchedAnswerDoesNotHideAMove) {
  Prefetch(kName);
  EndLastLookup(Found({"old"}));
  world_.RunFor(absl::Seconds(1));
  Resolve();
  EndLastLookup(Found({"new"}));
  EXPECT_EQ(answer_, "new");
}

TEST_F(StaleAddressTest, LimitOfThreadsGivesThemAtOnce) {
  for (int i = 0; i < 100; ++i) Prefetch(absl::StrCat("h", i, ":1"));
  EXPECT_EQ(lookups_.size(), Resolver::kThreadsMax / 2);
  for (int i = 0; i < 100; ++i) Resolve(absl::StrCat("h", i, ":1"));
  EXPECT_EQ(lookups_.size(), Resolver::kThreadsMax);
  EXPECT_THAT(answer_, HasSubstr("too many lookups"));
  EXPECT_EQ(Resolve(), "old");
}

TEST_F(StaleAddressTest, FullTableDropsTheLeastRecentlyUsedNameWithoutALookup) {
  Resolve("hangs:1");
  for (std::size_t i = 0; i < Resolver::kNamesMax; ++i) {
    Prefetch(absl::StrCat("h", i, ":1"));
    EndLastLookup(Found({"some"}));
    Prefetch("h0:1");
  }
  EXPECT_TRUE(resolver_.Known(kName).empty());
  EXPECT_TRUE(resolver_.Known("h1:1").empty());
  EXPECT_FALSE(resolver_.Known("h0:1").empty());
  EndLastLookup(Found({"late"}));
  EXPECT_EQ(answer_, "late");
}

// The parent marks the resolver's state, in place of a socket.
// A sanitizer allows no thread after such a fork.
TEST(ForkDuringLookupTest, ChildsThreadsGetNoStateOfTheLookup_NoSanitizer) {
  constexpr int kMark = 4711;
  std::promise<void> marked;
  std::promise<void> forked;
  const std::shared_ptr<Loop> loop = NewThreadLoop();
  std::optional<Resolver> resolver(std::in_place, loop.get(), [&](const std::string&) {
    _res.retrans = kMark;
    marked.set_value();
    forked.get_future().wait();
    _res.retrans = 0;
    return absl::NotFoundError("");
  });
  std::promise<void> ended;
  loop->Post([&] {
    resolver->Resolve("alpha:1", [&](const Addresses&) {
      loop->Post([&] {
        resolver.reset();
        ended.set_value();
      });
    });
  });
  marked.get_future().wait();
  const pid_t child = fork();
  if (child == 0) {
    std::vector<std::thread> threads(64);  // enough to get each stack of the parent
    for (std::thread& thread : threads) {
      thread = std::thread([] {
        if (_res.retrans == kMark) _exit(1);
      });
    }
    for (std::thread& thread : threads) thread.join();
    _exit(0);
  }
  forked.set_value();
  ended.get_future().wait();
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
}

}  // namespace
}  // namespace tenure::net
