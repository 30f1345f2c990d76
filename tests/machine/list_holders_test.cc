// The read ListHolders: its pages, its bounds, and the holders that it leaves out.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "prefixes_fixture.h"

namespace tenure::machine {
namespace {

class ListHoldersTest : public PrefixFixture {};

TEST_F(ListHoldersTest, PagesOfAnySizeShowEachSharerOnceWithItsSeat) {
  std::vector<ListedHolder> expected;
  std::uint64_t seat = 0;
  for (std::uint64_t i = 0; i < 150; ++i) {
    const std::string label = absl::StrCat("c", i);
    Client client = Open(60, label);
    AcquireLock acquire = Permits("s", 1 + i % 3);
    acquire.value = "v" + label;
    const Revision token = Token(Send(client, acquire));
    expected.push_back(
        {"s", {client.session, token, label, acquire.value, 0, "", acquire.permits}, seat});
    seat += acquire.permits;
  }
  Client other = Open();
  for (const char* const name : {"r", "s/1", "t"}) Acquire(other, name);
  for (const std::uint32_t limit : {1U, 7U, 149U, 150U, 1000U}) {
    const HolderList first = Page({.name = "s", .limit = limit});
    EXPECT_EQ(first.more, limit < 150) << limit;
    EXPECT_EQ(first.revision, machine.revision());
    EXPECT_TRUE(AllPages({.name = "s", .limit = limit}) == expected) << limit;
  }
}

TEST_F(ListHoldersTest, PrefixSelectsLocksAndSemaphoresButNoElectionsKeysOrWaiters) {
  Client a = Open(), b = Open();
  for (const char* const name : {"p", "p/", "p/z", "p/a", "p0", "o"}) Acquire(a, name);
  for (Client* const client : {&a, &b}) {
    Token(Send(*client, Permits("p/m", 1)));
    Token(Send(*client, AcquireLock{"p/r", 0, "", LockMode::kShared}));
  }
  Acquire(b, "p/a", kWaitForever);
  Token(Send(a, Campaign{"p/e"}));
  Attempt(Send(a, Begin{"", "p/k"}));
  Send(b, Observe{ObjectKind::kLock, "p/free", machine.revision()});
  Send(b, Under("p/", machine.revision()));
  for (std::uint32_t limit = 1; limit <= 8; ++limit) {
    EXPECT_EQ(LocksOf(AllPages({.name = "p/", .by_prefix = true, .limit = limit})),
              (Names{"p/", "p/a", "p/m", "p/m", "p/r", "p/r", "p/z"}))
        << limit;
  }
  EXPECT_EQ(AllPages({.by_prefix = true}).size(), 10u);
  EXPECT_EQ(LocksOf(Page({.name = "p"}).holders), Names{"p"});
  EXPECT_EQ(LocksOf(Page({.name = "p/free"}).holders), Names{});
  EXPECT_EQ(machine.Query(ListHolders{}).code, ReplyCode::kInvalid) << "an empty name";
}

// A client's permission is checked for `name` only.
TEST_F(ListHoldersTest, CursorOutsideThePrefixShowsNoOtherLocks) {
  Client a = Open();
  for (const char* const name : {"a", "b", "p/1", "q", "r"}) Acquire(a, name);
  EXPECT_EQ(LocksOf(Page({.name = "p/", .by_prefix = true, .after_lock = "a"}).holders),
            Names{"p/1"});
  for (const bool by_prefix : {false, true}) {
    for (const char* const after : {"p0", "q"})
      EXPECT_EQ(LocksOf(Page({"p/", by_prefix, after}).holders), Names{}) << after;
  }
}

TEST_F(ListHoldersTest, NextPageContinuesAfterItsLastHolderHasLeft) {
  Client a = Open();
  const Revision lock = Token(Acquire(a, "p/1"));
  const Revision first = Token(Send(a, Permits("p/2", 1)));
  const Revision second = Token(Send(a, Permits("p/2", 1)));
  Release(a, "p/1", lock);
  EXPECT_EQ(LocksOf(Page({"p/", true, "p/1", lock}).holders), (Names{"p/2", "p/2"}));
  Token(Acquire(a, "p/1"));
  EXPECT_EQ(LocksOf(Page({"p/", true, "p/1", lock}).holders), (Names{"p/2", "p/2"}))
      << "an exclusive lock appears once";
  Release(a, "p/2", first);
  const HolderList rest = Page({"p/", true, "p/2", first});
  ASSERT_EQ(rest.holders.size(), 1u);
  EXPECT_EQ(rest.holders[0].holder.token, second);
}

TEST_F(ListHoldersTest, PageIsBoundedInHoldersAndInBytes) {
  Client a = Open();
  for (int i = 0; i < 1001; ++i) Token(Send(a, Permits("many", 1)));
  EXPECT_EQ(Page({.name = "many", .limit = 0}).holders.size(), 1u);
  EXPECT_EQ(Page({.name = "many", .limit = 5000}).holders.size(), 1000u);

  AcquireLock large = Permits("large", 1);
  large.value.assign(4096, 'v');
  for (int i = 0; i < 300; ++i) Token(Send(a, large));
  const HolderList page = Page({.name = "large"});
  EXPECT_TRUE(page.more);
  EXPECT_GT(page.holders.size(), 200u);
  EXPECT_LE(page.holders.size(), 256u);
  EXPECT_EQ(AllPages({.name = "large"}).size(), 300u);
}

TEST_F(ListHoldersTest, HoldsOfAnExpiredSessionAreLeftOutBeforeTheCleanUp) {
  StartWith({.cleanup_per_entry = 1});
  Client dead = Open(1), live = Open(60);
  for (int i = 0; i < 5; ++i) {
    Acquire(dead, absl::StrCat("p/", i));
    Token(Send(dead, Permits("p/s", 1)));
  }
  const Revision token = Token(Send(live, Permits("p/s", 1)));
  Advance(2);
  ASSERT_GT(machine.lock_count(), 2u);
  const HolderList page = Page({.name = "p/", .by_prefix = true, .limit = 1});
  ASSERT_EQ(page.holders.size(), 1u);
  EXPECT_EQ(page.holders[0].holder.token, token);
  EXPECT_FALSE(page.more);
}

TEST_F(ListHoldersTest, LongRunOfDeadHoldersEndsThePageWithAPlaceToContinue) {
  for (const bool shares : {false, true}) {
    SCOPED_TRACE(shares);
    StartWith({.cleanup_per_entry = 1});
    Client dead = Open(1), live = Open(60);
    for (int i = 0; i < 10'100; ++i) {
      Send(dead, shares ? Permits("p/z", 1) : AcquireLock{absl::StrCat("p/", 100'000 + i), 0, ""});
    }
    const Revision token = Token(Send(live, Permits("p/z", 1)));
    Advance(2);
    const HolderQuery query{.name = "p/", .by_prefix = true, .limit = 1};
    const HolderList page = Page(query);
    ASSERT_EQ(page.holders.size(), 1u);
    EXPECT_EQ(page.holders[0].holder.session, 0u);
    EXPECT_TRUE(page.more);
    const std::vector<ListedHolder> all = AllPages(query);
    ASSERT_EQ(all.size(), 1u);
    EXPECT_EQ(all[0].holder.token, token);
  }
}

}  // namespace
}  // namespace tenure::machine
