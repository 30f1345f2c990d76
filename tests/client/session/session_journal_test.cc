// Tests when a session writes and erases its record, with a journal that is slow or fails.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "client/session/session_group.h"
#include "tenure/lock_set.h"
#include "tests/client/fixture.h"

namespace tenure::client_internal::journal_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

using absl::Seconds;

struct FakeJournal final : SessionJournal {
  void Record(SessionId session, InstanceKey /*key*/, Done done) override {
    records.insert(session);
    Answer(std::move(done));
  }
  void Erase(SessionId session, Done done) override {
    if (result.ok()) records.erase(session);
    if (done) Answer(std::move(done));
  }
  void Answer(Done done) { hangs ? waiting.push_back(std::move(done)) : std::move(done)(result); }

  std::set<SessionId> records;
  absl::Status result;
  bool hangs = false;
  std::vector<Done> waiting;
};

class SessionJournalTest : public ClientTest {
 protected:
  SessionJournalTest() { client_internal::SessionsOf(client_)->set_journal(journal_); }

  const std::shared_ptr<FakeJournal> journal_ = std::make_shared<FakeJournal>();
};

TEST_F(SessionJournalTest, FirstUseWaitsForTheRecordButNotForADiskThatHangs) {
  journal_->hangs = true;
  Captured<Guard> guard;
  client_.mutex("a").Lock({}, guard.Callback());
  world_.RunFor(Seconds(0.4));
  EXPECT_EQ(net_->Count<AcquireLock>(), 0U);
  world_.RunFor(Seconds(0.2));
  ASSERT_TRUE(guard.ready());
  std::move(journal_->waiting.at(0))(absl::OkStatus());
  world_.RunFor(Seconds(30));
  EXPECT_TRUE(guard->value().Valid());
}

TEST_F(SessionJournalTest, RecordStaysUntilTheSessionHasEndedInTheCluster) {
  Session closed = Open();
  SetFate<CloseSession>(Fate::kHold);
  closed.Close(Seconds(5), [](const absl::Status&) {});
  EXPECT_THAT(journal_->records, ElementsAre(closed.id()));
  net_->Release();
  const Guard ended = Lock(client_, "a");
  EndSessionAtCluster();
  const Session lapsed = Open();
  CutOff();
  world_.RunFor(Seconds(30));
  EXPECT_THAT(journal_->records, ElementsAre(lapsed.id()));
  Heal();
  world_.RunFor(Seconds(5));
  EXPECT_THAT(journal_->records, IsEmpty());
}

TEST_F(SessionJournalTest, LockDelayWaitsForTheErasureAndIsNotOvertaken) {
  const Session session = Open();
  journal_->hangs = true;
  Captured<Guard> first, second;
  session.mutex("a").Lock({.lock_delay = Seconds(1)}, first.Callback());
  session.mutex("a").Lock({}, second.Callback());
  world_.RunFor(Seconds(1));
  EXPECT_EQ(net_->Count<AcquireLock>(), 0U);
  std::move(journal_->waiting.at(0))(absl::OkStatus());
  world_.RunFor(Seconds(5));
  EXPECT_TRUE(first.ready() && first->ok() && !second.ready());
  EXPECT_OK(Lock(session, "b", {.lock_delay = Seconds(1)}));
  EXPECT_THAT(journal_->records, IsEmpty());
}

TEST_F(SessionJournalTest, LockDelayFailsWhileTheRecordCannotBeErased) {
  const Session session = Open();
  journal_->result = absl::UnavailableError("no room");
  for (const bool hangs : {true, false}) {
    journal_->hangs = hangs;
    EXPECT_TRUE(absl::IsUnavailable(Lock(session, "a", {.lock_delay = Seconds(1)}).status()));
    EXPECT_TRUE(
        absl::IsUnavailable(session.AcquireAll({{"a"}}, {.lock_delay = Seconds(1)}).status()));
  }
  EXPECT_EQ(net_->Count<AcquireLock>() + net_->Count<AcquireAll>(), 0U);
  EXPECT_OK(Lock(session, "a"));
  journal_->result = absl::OkStatus();
  EXPECT_OK(session.AcquireAll({{"a"}}, {.lock_delay = Seconds(1)}));
  EXPECT_THAT(journal_->records, IsEmpty());
}

}  // namespace
}  // namespace tenure::client_internal::journal_test
