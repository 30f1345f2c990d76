// The snapshot decoder refuses a snapshot with impossible records, even if the checksum in its
// trailer is valid.
#include <cstdint>
#include <string>

#include "fixture.h"
#include "machine/core.h"
#include "snapshots.h"
#include "tests/support/status.h"

namespace tenure::machine {
namespace {

class DamagedSnapshotTest : public MachineTest {
 protected:
  void SetUp() override {
    Start({.limits = {.locks_at_once_max = 3}});
    Client a = Open(60, "a"), b = Open(60, "b");
    Open(60, "idle");
    Close(Open(60, "closed"));
    Close(Open(60, "closed too"));
    Attempt(Execute(a.Next(Begin{.key = "k", .lock = "x"})));
    Execute(b.Next(Begin{.key = "k", .wait_ns = kWaitForever, .lock = "x", .value = "begin"}));
    Execute(b.Next(AcquireAll{{{"x"}, {"y"}}, kWaitForever, "pair"}));
    Execute(b.Next(AcquireAll{{{"x"}, {"y"}, {"z"}}, kWaitForever, "largest set"}));
    Token(Execute(a.Next(AcquireLock{"s", 0, "seat 0", LockMode::kPermits, 1, 3})));
    Token(Execute(b.Next(AcquireLock{"s", 0, "seat 1", LockMode::kPermits, 1, 3})));
    Token(Execute(a.Next(Campaign{"e"})));
    Execute(b.Next(Campaign{"e", kWaitForever, "candidate"}));
    ASSERT_TRUE(whole_.ParseFromString(Snapshot(machine)));
    whole_.mutable_records()->RemoveLast();
    ASSERT_EQ(Restore(WithTrailer(whole_)).status(), absl::OkStatus());
    edited_ = whole_;
  }

  v1::SnapshotRecord& Find(const auto& matches) {
    for (v1::SnapshotRecord& record : *edited_.mutable_records()) {
      if (matches(record)) return record;
    }
    ADD_FAILURE() << "no such record";
    return *edited_.add_records();
  }
  v1::SnapshotSession& SessionOf(const std::string& label) {
    return *Find([&](const auto& r) { return r.session().label() == label; }).mutable_session();
  }
  v1::SnapshotLock& LockOf(const std::string& name) {
    return *Find([&](const auto& r) { return r.lock().name() == name; }).mutable_lock();
  }
  v1::SnapshotLock& Key() { return LockOf(std::string("\0k", 2)); }
  v1::SnapshotWait& WaitOf(const std::string& value, std::uint32_t part = 0) {
    const auto matches = [&](const auto& r) {
      return r.wait().value() == value && r.wait().part() == part;
    };
    return *Find(matches).mutable_wait();
  }
  // Expects that restoring the edited snapshot fails with kDataLoss. Then undoes the edits.
  void ExpectRefused(const char* what) {
    EXPECT_EQ(Restore(WithTrailer(edited_)).status().code(), absl::StatusCode::kDataLoss) << what;
    edited_ = whole_;
  }

  v1::Snapshot whole_, edited_;
};

TEST_F(DamagedSnapshotTest, OutOfRangeRevisionLaneSessionIdOrTokenIsRefused) {
  const Revision future = machine.revision() + 1;
  edited_.mutable_records(0)->mutable_header()->set_seat(kRevisionStride);
  ExpectRefused("a revision remainder out of range");
  SessionOf("idle").set_session(0);
  ExpectRefused("session 0");
  SessionOf("idle").set_session(future);
  ExpectRefused("a future session");
  SessionOf("closed").set_ended(future);
  ExpectRefused("a session that ends in the future");
  LockOf("e").set_token(future);
  ExpectRefused("a future token");
  LockOf("e").set_token(0);
  ExpectRefused("a holder without a token");
}

TEST_F(DamagedSnapshotTest, SessionsWithSameInstanceKeyOrEndRevisionAreRefused) {
  SessionOf("idle").set_key_low(SessionOf("a").key_low());
  ExpectRefused("two sessions with the same instance key");
  SessionOf("closed too").set_ended(SessionOf("closed").ended());
  ExpectRefused("two sessions with the same end revision");
}

TEST_F(DamagedSnapshotTest, SemaphoreSeatsThatDoNotMatchPermitsAreRefused) {
  LockOf("s").mutable_shares()->set_total(1);
  ExpectRefused("more permits than the total");
  WaitOf("seat 1").set_seats(0, 0);
  ExpectRefused("a seat twice");
  WaitOf("seat 1").set_seats(0, 3);
  ExpectRefused("a seat beyond the total");
  WaitOf("seat 1").set_permits(2);
  ExpectRefused("too few seats");
  WaitOf("seat 1").clear_seats();
  ExpectRefused("no seat");
}

TEST_F(DamagedSnapshotTest, AttemptWhoseKeyAndLockHaveDifferentHoldersOrTokensIsRefused) {
  Key().set_holder(SessionOf("idle").session());
  ExpectRefused("key and lock have different holders");
  Key().set_token(Key().token() + 1);
  ExpectRefused("key and lock have different tokens");
  v1::SnapshotLock second = Key();
  second.mutable_name()->append("2");
  second.set_part(2);
  *edited_.add_records()->mutable_lock() = second;
  ExpectRefused("two attempts hold one lock");
}

TEST_F(DamagedSnapshotTest, InconsistentPartsOfAcquireAllAreRefused) {
  WaitOf("pair", 1).set_parts(1);
  ExpectRefused("a part beyond its own count");
  WaitOf("pair", 1).set_parts(3);
  WaitOf("pair", 1).set_part(2);
  ExpectRefused("two parts disagree on the count");
  WaitOf("largest set").set_parts(kLocksAtOnceMax + 1);
  ExpectRefused("more parts than any limit allows");
}

TEST_F(DamagedSnapshotTest, BeginWaitingForAnythingButOneExclusiveLockIsRefused) {
  *WaitOf("candidate").mutable_begin() = WaitOf("begin").begin();
  ExpectRefused("a Begin that waits for an election");
  WaitOf("begin").set_mode(static_cast<std::uint32_t>(LockMode::kShared));
  ExpectRefused("a Begin that waits for a share");
  WaitOf("begin").set_parts(1);
  ExpectRefused("a Begin that is part of an AcquireAll");
}

TEST_F(DamagedSnapshotTest, DamagedRecordIsDataLossButUnknownRecordTypeIsUnimplemented) {
  const auto code = [](const std::string& bytes) { return SnapshotDecoder().Add(bytes).code(); };
  // 0x0a starts a record, and its length follows. 0x4a is the tag of field 9, which is unknown. In
  // the second case that field is truncated. The third record is empty.
  EXPECT_EQ(code({0x0a, 3, 0x4a, 1, 'x'}), absl::StatusCode::kUnimplemented);
  EXPECT_EQ(code({0x0a, 3, 0x4a, 2, 'x'}), absl::StatusCode::kDataLoss);
  EXPECT_EQ(code({0x0a, 0}), absl::StatusCode::kDataLoss);
}

TEST_F(DamagedSnapshotTest, RecordOver64MiBOrWithLengthPrefixOverFiveBytesIsRefused) {
  EXPECT_OK(SnapshotDecoder().Add("\x0a\x80\x80\x80\x20"));
  EXPECT_FALSE(SnapshotDecoder().Add("\x0a\x81\x80\x80\x20").ok());
  EXPECT_OK(SnapshotDecoder().Add({"\x0a\x81\x80\x80\x80\x00", 6}));
  EXPECT_FALSE(SnapshotDecoder().Add({"\x0a\x81\x80\x80\x80\x80\x00", 7}).ok());
}

}  // namespace
}  // namespace tenure::machine
