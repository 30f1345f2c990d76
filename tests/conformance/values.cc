// Shared values: reads, writes and their conditions, lists, and observers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "conformance/conformance.h"
#include "tenure/errors.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

WriteOptions Patient(std::optional<Revision> if_revision = {}, std::optional<Hold> if_held = {}) {
  return {if_revision, std::move(if_held), kPatience};
}
WriteOptions While(Hold hold) { return Patient(std::nullopt, std::move(hold)); }

TEST_P(Conformance, ValueIsAbsentUntilSetAndOutlivesItsWritersSession) {
  const SharedValue value = two().shared_value("v");
  EXPECT_EQ(value.Get(kPatience).value(), StoredValue{.name = "v"});
  EXPECT_OK(value.Erase(Patient()));
  const LockGuard namesake = one().mutex("v").Lock({.wait = kPatience}).value();

  Session writer = one().OpenSession({.ttl = kPatience, .label = "writer"}).value();
  const std::string bytes("a\0\xff", 3);
  const Revision first = writer.shared_value("v").Set(bytes, Patient()).value();
  ASSERT_OK(writer.Close(kPatience));
  EXPECT_EQ(value.Get(kPatience).value(), (StoredValue{"v", bytes, first, "writer"}));
  EXPECT_TRUE(absl::IsFailedPrecondition(writer.shared_value("v").Set("late").status()));

  ASSERT_OK(value.Erase(Patient()));
  EXPECT_EQ(value.Get(kPatience).value().revision, 0u);
  const Revision empty = value.Set("", Patient()).value();
  EXPECT_GT(empty, first);
  EXPECT_EQ(value.Get(kPatience).value().revision, empty);
}

TEST_P(Conformance, ValueIsWrittenOnlyAtTheGivenRevision) {
  const SharedValue mine = one().shared_value("v"), theirs = two().shared_value("v");
  // 1 is below all revisions, and on etcd even below their base.
  EXPECT_TRUE(absl::IsAborted(mine.Set("x", Patient(1)).status()));
  const Revision first = mine.Set("a", Patient(0)).value();
  EXPECT_TRUE(absl::IsAborted(theirs.Set("x", Patient(0)).status()));
  EXPECT_TRUE(absl::IsAborted(theirs.Erase(Patient(0))));
  const Revision second = theirs.Set("b", Patient(first)).value();
  EXPECT_THAT(mine.Set("x", Patient(first)).status().message(),
              testing::HasSubstr(absl::StrCat("revision ", second)));
  EXPECT_TRUE(absl::IsAborted(mine.Erase(Patient(first))));
  EXPECT_EQ(mine.Get(kPatience).value().bytes, "b");
  ASSERT_OK(mine.Erase(Patient(second)));
  EXPECT_TRUE(absl::IsAborted(mine.Erase(Patient(second))));
  EXPECT_OK(mine.Erase(Patient(0)));
}

TEST_P(Conformance, DeposedLeaderWritesNoValue) {
  const SharedValue value = one().shared_value("v");
  const Leadership leadership = one().election("e").Campaign({.wait = kPatience}).value();
  const Hold hold = leadership.hold();
  ASSERT_OK(value.Set("own", While(hold)));
  ASSERT_OK(two().shared_value("v").Set("presented by another session", While(hold)));
  EXPECT_TRUE(
      IsOwnershipLost(value.Set("x", While({ObjectKind::kLock, "e", hold.token})).status()));

  ASSERT_OK(two().BreakLeadership("e", hold.token, "test", kPatience));
  const Leadership successor = two().election("e").Campaign({.wait = kPatience}).value();
  // The revision is wrong too, but the hold comes first.
  const absl::Status refused = value.Set("x", Patient(0, hold)).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(refused) && IsOwnershipLost(refused)) << refused;
  EXPECT_TRUE(IsOwnershipLost(value.Erase(While(hold))));
  EXPECT_EQ(value.Get(kPatience).value().bytes, "presented by another session");
  EXPECT_TRUE(absl::IsAborted(value.Set("x", Patient(0, successor.hold())).status()));
}

TEST_P(Conformance, OnlyAnExclusiveHoldGuardsAValue) {
  const SharedValue value = one().shared_value("v");
  const auto is_refused = [&](const LockGuard& guard) {
    for (const Coordinator& client : {one(), two()}) {
      const absl::Status status = client.shared_value("v").Set("x", While(guard.hold())).status();
      if (!absl::IsFailedPrecondition(status) || IsOwnershipLost(status)) return false;
    }
    return true;
  };
  EXPECT_TRUE(is_refused(one().shared_mutex("s").LockShared({.wait = kPatience}).value()));
  EXPECT_TRUE(is_refused(one().semaphore("p", 1).Acquire({.wait = kPatience}).value()));
  LockGuard guard = one().shared_mutex("m").Lock({.wait = kPatience}).value();
  const Hold hold = guard.hold();
  ASSERT_OK(value.Set("exclusive", While(hold)));
  ASSERT_OK(one().shared_mutex("m").Downgrade(guard, kPatience));
  EXPECT_TRUE(is_refused(guard));
  ASSERT_OK(guard.Unlock(kPatience));
  for (const Hold& ended : {hold, guard.hold(), LockGuard().hold(), Leadership().hold()})
    EXPECT_TRUE(IsOwnershipLost(value.Set("x", While(ended)).status()));
  EXPECT_EQ(value.Get(kPatience).value().bytes, "exclusive");
}

TEST_P(Conformance, MalformedWriteOfAValueIsRefused) {
  const SharedValue value = one().shared_value("v");
  EXPECT_OK(value.Set(std::string(4096, 'x'), Patient()));
  for (const absl::Status& status :
       {value.Set(std::string(4097, 'x'), Patient()).status(),
        value.Set("", While({ObjectKind::kOperation, "k", 8})).status(),
        value.Set("", While({ObjectKind::kLock, "", 8})).status(),
        one().shared_value("").Set("", Patient()).status(),
        one().shared_value("").Get(kPatience).status(),
        one().shared_value(std::string(513, 'n')).Erase(Patient())})
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
  EXPECT_EQ(value.Get(kPatience).value().bytes.size(), 4096u);
}

TEST_P(Conformance, WritesOfOneValueTakeEffectInTheirOrder) {
  const SharedValue value = one().shared_value("v");
  std::vector<Awaited<absl::StatusOr<Revision>>> writes(20);
  for (std::size_t i = 0; i < writes.size(); ++i)
    value.Set(absl::StrCat(i), Patient(), writes[i].Callback());
  Revision last = 0;
  for (auto& write : writes) {
    const Revision revision = write.Get().value();
    EXPECT_GT(revision, std::exchange(last, revision));
  }
  EXPECT_EQ(value.Get(kPatience).value().bytes, "19");
}

TEST_P(Conformance, ListValuesPagesThroughAPrefix) {
  for (const char* name : {"p", "p/", "p/a", "p/a b", "p/b", "p/c", "q"})
    ASSERT_OK(one().shared_value(name).Set(name, Patient()));
  ASSERT_OK(one().shared_value("p/b").Erase(Patient()));
  std::vector<std::string> names;
  ValueQuery query{.prefix = "p/", .limit = 3};
  for (const bool more : {true, false}) {
    const ValueList page = two().ListValues(query, kPatience).value();
    EXPECT_EQ(page.more, more);
    for (const StoredValue& value : page.values) {
      EXPECT_EQ(value.bytes, value.name);
      names.push_back(query.after = value.name);
    }
  }
  EXPECT_THAT(names, testing::ElementsAre("p/", "p/a", "p/a b", "p/c"));
  EXPECT_EQ(two().ListValues({}, kPatience).value().values.size(), 6u);
  EXPECT_EQ(two().shared_value("p/b").Get(kPatience).value().revision, 0u);
}

TEST_P(Conformance, ValueObserverSkipsNothingInSilence) {
  const SharedValue value = one().shared_value("v");
  Observer observer = two().shared_value("v").Observe();
  const News absent = observer.Next(kPatience).value();
  EXPECT_TRUE(absent.initial);
  EXPECT_EQ(ValueOf(absent).revision, 0u);

  Awaited<absl::StatusOr<News>> pending;
  observer.Next(kPatience, pending.Callback());
  const Revision first = value.Set("a", Patient()).value();
  News news = pending.Get().value();
  EXPECT_FALSE(news.gap);
  EXPECT_EQ(ValueOf(news).bytes, "a");
  EXPECT_EQ(ValueOf(news).revision, first);
  EXPECT_EQ(ValueOf(two().shared_value("v").Observe().Next(kPatience).value()), ValueOf(news));

  ASSERT_OK(value.Set("b", Patient()));
  const Revision last = value.Set("c", Patient()).value();
  news = observer.Next(kPatience).value();
  EXPECT_EQ(ValueOf(news).bytes, news.gap ? "c" : "b");
  if (!news.gap) news = observer.Next(kPatience).value();
  EXPECT_EQ(ValueOf(news).revision, last);

  ASSERT_OK(value.Erase(Patient()));
  Observer resumed = two().shared_value("v").Observe(last);
  for (Observer* each : {&observer, &resumed}) {
    news = each->Next(kPatience).value();
    EXPECT_FALSE(news.gap || news.initial);
    EXPECT_EQ(news.change.kind, ChangeKind::kReleased);
    EXPECT_EQ(ValueOf(news), StoredValue());
  }
}

}  // namespace
}  // namespace tenure::conformance
