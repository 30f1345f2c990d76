// Lists and observers of locks by prefix.
#include <string>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "tenure/lock_set.h"
#include "tenure/mutex.h"
#include "tenure/observer.h"
#include "tenure/semaphore.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

TEST_P(Conformance, ListHoldersPagesThroughTheLocksAndSharersOfAPrefix) {
  std::vector<LockGuard> guards;
  std::vector<std::pair<std::string, Revision>> expected, listed;
  for (const std::string name : {"p", "p/a", "p/s", "p/s", "p/s", "p/z", "q"}) {
    absl::StatusOr<LockGuard> guard =
        name == "p/s" ? one().semaphore(name, 6).Acquire({.permits = 2, .wait = kPatience})
                      : one().mutex(name).Lock({.wait = kPatience});
    ASSERT_OK(guard);
    if (name.starts_with("p/")) expected.emplace_back(name, guard->token());
    guards.push_back(*std::move(guard));
  }
  HolderQuery query{.name = "p/", .by_prefix = true, .limit = 2};
  for (const bool more : {true, true, false}) {
    const absl::StatusOr<HolderList> page = two().ListHolders(query, kPatience);
    ASSERT_OK(page);
    ASSERT_EQ(page->more, more);
    EXPECT_GE(page->revision, guards.back().token());
    for (const ListedHolder& each : page->holders) {
      listed.emplace_back(each.lock, each.holder.token);
      query.after_lock = each.lock;
      query.after_token = each.holder.token;
    }
  }
  EXPECT_EQ(listed, expected);

  Awaited<absl::StatusOr<HolderList>> answer;
  two().ListHolders({.name = "p/s"}, kPatience, answer.Callback());
  const absl::StatusOr<HolderList> sharers = answer.Get();
  ASSERT_OK(sharers);
  ASSERT_EQ(sharers->holders.size(), 3u);
  EXPECT_EQ(sharers->holders[2].holder.permits, 2u);
  EXPECT_EQ(sharers->holders[2].seat, 4u);
  EXPECT_EQ(two().ListHolders({}, kPatience).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST_P(Conformance, PrefixObserverReportsEachGrantOfASetAndNothingOutsideItsPrefix) {
  absl::StatusOr<Session> session = two().OpenSession({.ttl = kPatience});
  ASSERT_OK(session);
  Observer waiting = session->ObservePrefix("p/");
  const absl::StatusOr<News> initial = waiting.Next(kPatience);
  ASSERT_OK(initial);
  EXPECT_TRUE(initial->initial);
  Awaited<absl::StatusOr<News>> pending;
  waiting.Next(kPatience, pending.Callback());
  // This round trip also gives the observer time to begin its wait.
  const absl::StatusOr<LockGuard> outside = session->mutex("p").Lock({.wait = kPatience});
  ASSERT_OK(outside);
  const absl::StatusOr<LockSetGuard> set =
      one().AcquireAll({{"p/1"}, {"p/2"}, {"q"}}, {.wait = kPatience});
  ASSERT_OK(set);

  const auto expect = [](const absl::StatusOr<News>& news, ChangeKind kind, const char* lock,
                         Revision token, bool more) {
    ASSERT_OK(news);
    EXPECT_FALSE(news->initial || news->gap);
    EXPECT_EQ(news->change.kind, kind);
    EXPECT_EQ(news->change.lock, lock);
    EXPECT_EQ(news->change.token, token);
    EXPECT_EQ(news->holder.token, kind == ChangeKind::kGranted ? token : 0);
    EXPECT_EQ(news->more, more) << lock;
  };
  expect(pending.Get(), ChangeKind::kGranted, "p/1", set->token(), true);
  expect(waiting.Next(absl::ZeroDuration()), ChangeKind::kGranted, "p/2", set->token(), false);

  absl::StatusOr<LockGuard> permits = one().semaphore("p/s", 3).Acquire({.wait = kPatience});
  ASSERT_OK(permits);
  const Revision token = permits->token();
  ASSERT_OK(permits->Unlock(kPatience));
  Observer resumed = two().ObservePrefix("p/", waiting.revision());
  absl::StatusOr<News> granted = resumed.Next(kPatience);
  if (granted.ok() && !Has(Capability::kOwnChanges)) granted->more = true;  // it may come later
  expect(granted, ChangeKind::kGranted, "p/s", token, true);
  expect(resumed.Next(kPatience), ChangeKind::kReleased, "p/s", token, false);
  EXPECT_EQ(two().ObservePrefix("").Next(kPatience).status().code(),
            absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace tenure::conformance
