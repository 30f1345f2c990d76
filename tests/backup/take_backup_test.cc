// Taking a backup: the client's side and the leader's.
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "backup/backup_file.h"
#include "machine/codec.h"
#include "tenure/backend.h"
#include "tests/backup/fixture.h"
#include "tests/member/snapshots/stored_keys.h"
#include "tests/support/status.h"

namespace tenure::backup {
namespace {

using member::Caller;
using ::testing::ElementsAre;

class TakeBackupTest : public BackupFixture {
 protected:
  void StartLarge() {
    Start();
    Execute(0, kLargeKeys, kLargeBytes);
  }
  // Takes a backup, and calls `fault` once, after the first part has arrived.
  absl::StatusOr<BackupInfo> TakeWith(std::function<void()> fault, BackupOptions options = {}) {
    options.progress = [&](const BackupProgress& progress) {
      if (progress.done_bytes > kHeaderBytes && fault) std::exchange(fault, nullptr)();
    };
    return TakeBackup(client_, file_, options);
  }
  std::vector<std::string> Files() const {
    std::vector<std::string> names;
    for (const auto& entry : std::filesystem::directory_iterator(directory_.path()))
      names.push_back(entry.path().filename());
    return names;
  }
  int LinesWith(int member, absl::string_view words) const {
    const std::vector<std::string>& log = cluster_.log(member);
    return static_cast<int>(std::count_if(log.begin(), log.end(), [&](const std::string& line) {
      return absl::StrContains(line, words);
    }));
  }
  static std::uint64_t Send(Caller& caller, ReadBackup read) {
    const Command command = {.machine_version = VersionFor(read), .operation = read};
    return caller.Send({.kind = RequestKind::kRead, .command = machine::EncodeCommand(command)});
  }
  static Reply Ask(Caller& caller, ReadBackup read) {
    return caller.AwaitReply(Send(caller, read));
  }
  static BackupPart PartOf(const Reply& reply) {
    const auto* const part = member::As<BackupPart>(reply);
    EXPECT_NE(part, nullptr) << reply.message;
    return part == nullptr ? BackupPart() : *part;
  }
};

TEST_F(TakeBackupTest, FileIsPrivateAndDescribesTheCluster) {
  StartLarge();
  std::vector<BackupProgress> seen;
  const BackupInfo info = ValueOf(TakeBackup(
      client_, file_, {.progress = [&](const BackupProgress& now) { seen.push_back(now); }}));
  const ClusterStatus status = cluster_.Status(cluster_.Leader());
  EXPECT_EQ(info, (BackupInfo{status.cluster, status.revision, info.time, kLargeKeys,
                              std::filesystem::file_size(file_)}));
  EXPECT_LT(absl::AbsDuration(WallClock() - info.time), absl::Seconds(1));
  EXPECT_EQ(std::filesystem::status(file_).permissions(), std::filesystem::perms{0600});
  EXPECT_THAT(Files(), ElementsAre("backup"));
  ASSERT_GE(seen.size(), 5u);
  EXPECT_EQ(seen.front().step, BackupProgress::Step::kPreparing);
  EXPECT_EQ(seen.back().done_bytes, info.bytes);
}

// One client stores the keys in order, and forgets the oldest. So at any moment, the cluster has
// the keys of one unbroken range.
TEST_F(TakeBackupTest, BackupUnderLoadShowsOneMoment) {
  StartLarge();
  cluster_.machine(cluster_.Leader()).SetTurnCost(absl::Milliseconds(5));
  const auto port = Caller::Port(cluster_, cluster_.Leader());
  member::Session session = member::OpenSessionOn(*port, absl::Seconds(60), 1);
  int next = kLargeKeys;
  const auto send = [&](Operation operation) {
    port->Write({.session = session.id,
                 .key = session.key,
                 .sequence = ++session.last,
                 .operation = std::move(operation)});
  };
  for (int i = 0; i < 20; ++i) {
    world_.After(absl::Milliseconds(5 * i), [&] {
      send(Begin{.scope = "s", .key = absl::StrCat(next)});
      send(Forget{"s", absl::StrCat(next++ - kLargeKeys)});
    });
  }
  world_.RunFor(absl::Milliseconds(20));
  ValueOf(TakeBackup(client_, file_));
  world_.RunFor(absl::Seconds(1));

  RestoreAll();
  std::vector<int> keys;
  for (const OperationDescription& each : ValueOf(client_.idempotency("s").List()).operations)
    keys.push_back(std::stoi(each.key));
  std::sort(keys.begin(), keys.end());
  ASSERT_EQ(keys.size(), std::size_t{kLargeKeys});
  EXPECT_EQ(keys.back() - keys.front(), kLargeKeys - 1);
  EXPECT_GT(keys.front(), 0);
  EXPECT_LT(keys.front(), 12) << "the load should go on while the leader copies";
  EXPECT_EQ(Execute(keys.front(), kLargeKeys, kLargeBytes), 0);
}

TEST_F(TakeBackupTest, ClusterWithoutDisksGivesBackupThroughAFollower) {
  cluster_.options().storage = [](int, std::unique_ptr<Storage>) { return NewMemoryStorage(); };
  StartLarge();
  world_.network().SetLinks("client1", cluster_.address(cluster_.Leader()), false);
  ValueOf(TakeBackup(client_, file_));
  EXPECT_EQ(ValueOf(CheckBackup(file_)).keys, std::uint64_t{kLargeKeys});
}

TEST_F(TakeBackupTest, LeaderKilledMidwayMakesTheClientStartOver) {
  StartLarge();
  const BackupInfo info = ValueOf(TakeWith([this] {
    cluster_.Kill(cluster_.Leader());
    for (int key = 0; key < 25; ++key)
      EXPECT_OK(client_.idempotency("s").Forget(absl::StrCat(key)));
  }));
  EXPECT_EQ(info.keys, std::uint64_t{kLargeKeys - 25});
  EXPECT_EQ(ValueOf(CheckBackup(file_)), info);  // shorter than what the first try had written
}

// Gives each part of a backup two bytes, and makes it claim that the whole copy has one.
class UnderstatingBackend final : public Backend {
 public:
  explicit UnderstatingBackend(Backend* below) : below_(*below) {}
  void Call(Command command, CallOptions options, Done done) override {
    below_.Call(std::move(command), std::move(options),
                [done = std::move(done)](absl::StatusOr<Reply> reply) mutable {
                  auto* const part = reply.ok() ? std::get_if<BackupPart>(&reply->result) : nullptr;
                  if (part != nullptr && part->bytes != 0) {
                    part->bytes = 1;
                    part->data = "ab";
                  }
                  std::move(done)(std::move(reply));
                });
  }
  void Listen(SessionId, Revision, std::shared_ptr<EventSink>) override {}
  void Unlisten(SessionId) override {}
  Loop& loop() override { return below_.loop(); }
  void Shutdown() override {}

 private:
  Backend& below_;
};

TEST_F(TakeBackupTest, FirstPartThatIsLargerThanTheCopyEndsTheBackupAtOnce) {
  StartLarge();
  const Coordinator misled(std::make_shared<UnderstatingBackend>(client_.backend().get()));
  const auto progress = [](const BackupProgress& now) { EXPECT_LE(now.done_bytes, kHeaderBytes); };
  EXPECT_THAT(MessageOf(TakeBackup(misled, file_, {.progress = progress}).status()),
              HasSubstr("wrong size"));
  EXPECT_THAT(Files(), ElementsAre());
}

TEST_F(TakeBackupTest, FailedBackupLeavesTheEarlierFileAndNothingElse) {
  StartLarge();
  const BackupInfo good = ValueOf(TakeBackup(client_, file_));
  Execute(kLargeKeys, kLargeKeys + 1);
  std::stop_source stop;
  EXPECT_EQ(TakeWith([&] { stop.request_stop(); }, {.cancel = stop.get_token()}).status().code(),
            absl::StatusCode::kCancelled);
  // The client follows an empty cluster at the same addresses.
  const auto lose_all = [this] {
    WipeAll();
    cluster_.StartAll();
  };
  EXPECT_THAT(MessageOf(TakeWith(lose_all).status()), HasSubstr("has replaced cluster"));
  Execute(0, kLargeKeys, kLargeBytes);
  EXPECT_EQ(TakeWith([this] { WipeAll(); }).status().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(ValueOf(CheckBackup(file_)), good);
  EXPECT_THAT(Files(), ElementsAre("backup"));
}

TEST_F(TakeBackupTest, BackupOfAnotherClusterIsKeptUnderASecondName) {
  Start();
  Execute(0, 1);
  std::vector<std::string> kept;
  const BackupOptions options = {.on_kept = [&](const std::string& path) { kept.push_back(path); }};
  ValueOf(TakeBackup(client_, file_, options));
  const BackupInfo good = ValueOf(TakeBackup(client_, file_, options));
  WipeAll();
  Start();
  const std::string second = file_ + "." + good.cluster.ToString();
  for (int night = 0; night < 2; ++night) {
    const BackupInfo empty = ValueOf(TakeBackup(client_, file_, options));
    EXPECT_EQ(ValueOf(CheckBackup(file_)), empty);
    EXPECT_EQ(ValueOf(CheckBackup(second)), good);
  }
  EXPECT_THAT(kept, ElementsAre(second));
  EXPECT_EQ(Files().size(), 2u);

  // A kept file is never replaced, such as by a copy that was cut.
  std::filesystem::copy_file(second, file_, std::filesystem::copy_options::overwrite_existing);
  std::filesystem::resize_file(file_, 100);
  ValueOf(TakeBackup(client_, file_, options));
  EXPECT_EQ(ValueOf(CheckBackup(second)), good);
  EXPECT_THAT(kept, ElementsAre(second, second + ".2"));
}

TEST_F(TakeBackupTest, DirectoryThatCannotBeReadTakesABackup) {
  Start();
  ASSERT_EQ(chmod(directory_.path().c_str(), 0333), 0);
  const uid_t user = geteuid();
  constexpr uid_t kNobody = 65534;
  if (user == 0 && seteuid(kNobody) != 0) GTEST_SKIP() << "root cannot give up its rights here";
  const bool reachable = eaccess(directory_.path().c_str(), W_OK) == 0;
  const absl::Status first = TakeBackup(client_, file_).status();
  const absl::StatusOr<BackupInfo> second = TakeBackup(client_, file_);
  ASSERT_EQ(seteuid(user), 0);
  ASSERT_EQ(chmod(directory_.path().c_str(), 0700), 0);
  if (!reachable) GTEST_SKIP() << "other users cannot reach the temporary directory";
  EXPECT_OK(first);
  EXPECT_EQ(ValueOf(second), ValueOf(CheckBackup(file_)));
  EXPECT_THAT(Files(), ElementsAre("backup"));
}

TEST_F(TakeBackupTest, PathMustBeARegularFileOrALinkToOne) {
  Start();
  for (const std::string& path : {directory_.path(), directory_ / "missing/backup", std::string()})
    EXPECT_EQ(TakeBackup(client_, path).status().code(), absl::StatusCode::kFailedPrecondition);
  std::ofstream(file_) << "old";
  std::filesystem::create_symlink(file_, directory_ / "link");
  const BackupInfo info = ValueOf(TakeBackup(client_, directory_ / "link"));
  EXPECT_TRUE(std::filesystem::is_symlink(directory_ / "link"));
  EXPECT_EQ(ValueOf(CheckBackup(file_)), info);
  EXPECT_EQ(TakeBackup(client_, directory_ / std::string(255, 'n')).status(), absl::OkStatus());
}

TEST_F(TakeBackupTest, CoordinatorWithoutAClusterIsRefused) {
  const Coordinator local = ValueOf(world_.AddNode("alone").Open("memory:"));
  EXPECT_EQ(TakeBackup(local, file_).status().code(), absl::StatusCode::kUnimplemented);
  EXPECT_EQ(TakeBackup(Coordinator(), file_).status().code(),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(Files(), ElementsAre());
}

TEST_F(TakeBackupTest, AuditLogHasOneLineForABackupOfManyParts) {
  int lines = 0;
  cluster_.options().change = [&lines](MemberOptions& options) {
    options.audit = [&lines](absl::string_view line) {
      lines += absl::StrContains(line, "backup");
    };
  };
  StartLarge();
  ValueOf(TakeBackup(client_, file_));
  EXPECT_EQ(lines, 1);
  WipeAll();
}

TEST(FreezeForBackup, SnapshotHasNoSecretKeyNoKeptReplyAndNoEvent) {
  machine::Machine state = member::MachineWithKeys(1, 1);
  const auto run = [&](const Command& command) { return state.Apply(0, {command}).replies.at(0); };
  member::Session holder{.key = {0x5353535353535353, 1}}, waiter{.key = {2, 0x5353535353535353}};
  for (member::Session* const session : {&holder, &waiter})
    session->id = std::get<SessionOpened>(run(session->Open(absl::Seconds(9))).result).session;
  run(holder.Acquire("kept-name", absl::ZeroDuration()));
  run(waiter.Acquire("kept-name", absl::Seconds(5)));
  const Revision token =
      std::get<LockDescription>(state.Query(GetLock{"kept-name"}).result).holder.token;
  run(holder.Release("kept-name", token));  // the waiter's event has the name
  run(waiter.Release("kept-name", state.revision()));
  const std::string whole = member::WholeSnapshotOf(state);
  ASSERT_THAT(whole, ::testing::AllOf(HasSubstr("SSSSSSSS"), HasSubstr("kept-name")));

  const auto encoder = state.FreezeForBackup();
  // The encoder must also clean what it saves before a change.
  Command acknowledge = waiter.Renew(1);
  acknowledge.events_seen_through = state.revision();
  run(acknowledge);
  std::string bytes;
  ASSERT_TRUE(encoder->Next(1 << 30, &bytes));
  EXPECT_FALSE(absl::StrContains(bytes, "SSSSSSSS"));
  EXPECT_FALSE(absl::StrContains(bytes, "kept-name"));
}

// ---- The leader's copies

TEST_F(TakeBackupTest, CopiesAreBoundedAndIdleOnesGiveWayOrExpire) {
  Start();
  const auto port = Caller::Port(cluster_, cluster_.Leader());
  std::vector<BackupPart> copies(4);
  for (BackupPart& copy : copies) copy = PartOf(Ask(*port, {}));
  EXPECT_EQ(TakeBackup(client_, file_).status().code(), absl::StatusCode::kResourceExhausted);
  world_.RunFor(absl::Seconds(11));
  EXPECT_EQ(PartOf(Ask(*port, {copies[0].backup})).data.size(), copies[0].bytes);
  // Each of these frees its place at its end.
  for (int i = 0; i < 6; ++i) ValueOf(TakeBackup(client_, file_));
  EXPECT_EQ(Ask(*port, {copies[1].backup}).code, ReplyCode::kAbsent);
  EXPECT_EQ(Ask(*port, {copies[2].backup}).code, ReplyCode::kOk);
  world_.RunFor(absl::Seconds(55));
  EXPECT_EQ(Ask(*port, {copies[2].backup}).code, ReplyCode::kOk);
  EXPECT_EQ(Ask(*port, {copies[3].backup}).code, ReplyCode::kAbsent);
}

TEST_F(TakeBackupTest, OffsetBeyondTheEndAndFloodOfPartsAreRefused) {
  Start();
  const auto port = Caller::Port(cluster_, cluster_.Leader());
  const BackupPart copy = PartOf(Ask(*port, {}));
  EXPECT_EQ(port->Await(Send(*port, {copy.backup, copy.bytes + 1})).refusal, Refusal::kInvalid);
  std::uint64_t last = 0;
  for (int i = 0; i < 20; ++i) last = Send(*port, {copy.backup});
  EXPECT_EQ(port->Await(last).refusal, Refusal::kOverloaded);
  EXPECT_EQ(PartOf(Ask(*port, {copy.backup, 5})).data.size(), copy.bytes - 5);
}

TEST_F(TakeBackupTest, StalledClientDoesNotKeepRaftFromItsSnapshots) {
  cluster_.options().change = [](MemberOptions& options) { options.snapshot_log_bytes = 1 << 20; };
  StartLarge();
  const BackupInfo info = ValueOf(TakeWith([this] {
    Execute(kLargeKeys, 3 * kLargeKeys, kLargeBytes);
    world_.RunFor(absl::Seconds(1));
    EXPECT_LT(cluster_.Status(cluster_.Leader()).log_bytes, 2u << 20);
  }));
  EXPECT_EQ(info.keys, std::uint64_t{kLargeKeys});
  EXPECT_EQ(ValueOf(CheckBackup(file_)), info);
}

TEST_F(TakeBackupTest, BackupWaitsForRaftsSnapshotAndThenGetsItsTurn) {
  cluster_.options().change = [](MemberOptions& options) { options.snapshot_log_bytes = 1; };
  StartLarge();
  const int leader = cluster_.Leader();
  // Now one snapshot follows the other, because each takes longer than the next entry.
  for (int i = 0; i < cluster_.size(); ++i)
    cluster_.machine(i).disk().SetLatency(absl::Milliseconds(50), absl::Milliseconds(50));
  const auto port = Caller::Port(cluster_, leader);
  const member::Session session = member::OpenSessionOn(*port, absl::Seconds(60), 1);
  for (int i = 1; i <= 40; ++i)
    world_.After(absl::Milliseconds(50 * i), [&, i] { port->Write(session.Renew(i)); });
  const absl::Duration begun = world_.now();
  int waits = 0;
  const BackupInfo info = ValueOf(TakeBackup(client_, file_, {.progress = [&](const auto& now) {
                                               waits +=
                                                   now.step == BackupProgress::Step::kPreparing;
                                             }}));
  EXPECT_GT(waits, 1);
  EXPECT_LT(world_.now() - begun, absl::Seconds(1)) << "the load lasts 2 s";
  EXPECT_EQ(LinesWith(leader, "for a backup"), 1);
  EXPECT_EQ(ValueOf(CheckBackup(file_)), info);
  world_.RunFor(absl::Seconds(2));
}

}  // namespace
}  // namespace tenure::backup
