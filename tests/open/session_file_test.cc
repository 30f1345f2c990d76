// Tests which records a process takes from a session file, and when it may act on them.
#include "open/takeover/session_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "base/read_file.h"
#include "open/takeover/inherited_sessions.h"
#include "open/takeover/processes.h"
#include "tenure/loop.h"
#include "tests/support/patience.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/status.h"

namespace tenure::takeover {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class SessionFileTest : public ::testing::Test {
 protected:
  std::unique_ptr<SessionFile> Open() const { return SessionFile::Open(path_).value(); }
  std::string Refusal() const {
    return SessionFile::Open(path_, absl::ZeroDuration()).status().ToString();
  }
  std::string Bytes() const { return ReadFile(path_, 1 << 20).value(); }
  // Gives the file to a writer that has ended, and whose pid this process has now.
  void EndWriter(const std::function<void(FileContent&)>& change = [](FileContent&) {}) const {
    FileContent content = DecodeContent(Bytes()).value();
    --content.writer.start_ticks;
    change(content);
    std::fstream(path_) << EncodeHeader(content.place, content.writer);
  }

  const for_testing::ScratchDirectory directory_;
  const std::string path_ = directory_ / "sessions";
  const SessionRecord one_ = {1, {2, 3}}, two_ = {~0ULL, {~0ULL, ~0ULL}};
};

TEST_F(SessionFileTest, RecordsOutlastRestartsUntilTheyAreErased) {
  EXPECT_OK(Open()->Add(one_));
  EndWriter();
  EXPECT_OK(Open()->Add(two_));
  EndWriter();
  EXPECT_THAT(Open()->inherited(), ElementsAre(one_, two_));
  EndWriter();
  EXPECT_OK(Open()->Erase(one_.session, /*sync=*/true));
  EndWriter();
  const std::unique_ptr<SessionFile> last = Open();
  EXPECT_THAT(last->inherited(), ElementsAre(two_));
  EXPECT_OK(last->Add(one_));
  EXPECT_THAT(Bytes(), SizeIs(kHeaderBytes + 3 * kSlotBytes));
}

TEST_F(SessionFileTest, RecordsOfAnotherPlaceOrALivingWriterAreDroppedForGood) {
  const std::function<void(FileContent&)> changes[] = {
      [](FileContent& content) { content.place.boot_id = "other"; },
      [](FileContent& content) { ++content.place.device; },
      [](FileContent& content) { ++content.place.inode; },
      [](FileContent& content) { content.writer = ThisProcess().value(); }};
  for (const auto& change : changes) {
    EXPECT_OK(Open()->Add(one_));
    EndWriter(change);
    EXPECT_THAT(Open()->inherited(), IsEmpty());
    EndWriter();
    EXPECT_THAT(Open()->inherited(), IsEmpty());
  }
}

TEST_F(SessionFileTest, SecondInheritanceWithinAMinuteIsACrashLoop) {
  for (const bool is_loop : {false, false, true, true}) {
    std::unique_ptr<SessionFile> file = Open();
    EXPECT_EQ(file->is_in_crash_loop(), is_loop);
    EXPECT_OK(file->Add(one_));
    EndWriter();
  }
  const auto now_ns = static_cast<std::uint64_t>(ReadMonotonicClocks().boottime_ns());
  EXPECT_OK(Open()->Add({0, {now_ns - 61'000'000'000, 0}}));
  EndWriter();
  EXPECT_FALSE(Open()->is_in_crash_loop());
}

TEST_F(SessionFileTest, SuccessorOfAProcessThatIsJustBeingKilledInherits) {
  const pid_t child = fork();
  if (child == 0) {
    const std::unique_ptr<SessionFile> file = Open();
    [[maybe_unused]] const std::string slow_to_free(200 << 20, 'x');
    _exit(file->Add(one_).ok() ? raise(SIGSTOP) : 1);
  }
  siginfo_t info;
  waitid(P_PID, child, &info, WSTOPPED);
  kill(child, SIGKILL);
  const auto file = SessionFile::Open(path_, kPatience);
  waitpid(child, nullptr, 0);
  ASSERT_OK(file);
  EXPECT_THAT((*file)->inherited(), ElementsAre(one_));
}

TEST_F(SessionFileTest, FileTakesNoNumberOfAStandardStream) {
  const Descriptor input(dup(STDIN_FILENO));
  close(STDIN_FILENO);
  const std::unique_ptr<SessionFile> file = Open();
  EXPECT_EQ(dup(input.get()), STDIN_FILENO);
}

TEST_F(SessionFileTest, OtherReleasesAreIgnoredAndOtherDataIsLeftAlone) {
  for (const std::string& content : {std::string("tenure-sessions 2"), std::string(4096, '\0')}) {
    std::ofstream(path_) << content;
    EXPECT_THAT(Open()->inherited(), IsEmpty());
    EXPECT_EQ(std::filesystem::status(path_).permissions(), std::filesystem::perms(0600));
  }
  std::ofstream(path_) << "4711\n";
  EXPECT_THAT(Refusal(), HasSubstr("has other content"));
  EXPECT_EQ(Bytes(), "4711\n");
}

TEST_F(SessionFileTest, ForkedChildNeitherFreesNorKeepsTheLock) {
  std::unique_ptr<SessionFile> file = Open();
  const pid_t child = fork();
  if (child == 0) {
    file.reset();
    _exit(raise(SIGSTOP));
  }
  siginfo_t info;
  waitid(P_PID, child, &info, WSTOPPED);
  EXPECT_THAT(Refusal(), HasSubstr("another replica has its lock"));
  file.reset();
  EXPECT_EQ(Refusal(), "OK");

  const ProcessId id =
      ParseProcessStat(ReadFile(absl::StrCat("/proc/", child, "/stat"), 4096).value()).value().id;
  EXPECT_TRUE(MayRun(id));
  kill(child, SIGKILL);
  for (const int zombie : {WNOWAIT, 0}) {
    waitid(P_PID, child, &info, WEXITED | zombie);
    EXPECT_FALSE(MayRun(id));
  }
}

TEST(ProcessStatTest, NameMayHaveParenthesesAndAZombieMayHaveThreads) {
  const ProcessStat stat =
      ParseProcessStat("7 (a) b) Z 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 2 21 22 23").value();
  EXPECT_EQ(stat.id, (ProcessId{7, 22}));
  EXPECT_FALSE(stat.has_ended);
}

TEST(InheritedSessionsTest, VoterInMemoryNeedsASpareVoteAndThatOfTheOwnMember) {
  const MemberId leader = {"a", 1}, own = {"b", 1};
  ClusterStatus status;
  status.leader = status.answered_by = leader;
  status.members = {{leader, "", "leader", true, 0, {"disk"}},
                    {own, "", "follower", true, 0, {"disk"}}};
  EXPECT_TRUE(SurvivesAnotherCrash(status, MemberId()));
  EXPECT_FALSE(SurvivesAnotherCrash(status, own, /*is_in_crash_loop=*/true));
  EXPECT_TRUE(SurvivesAnotherCrash(status, std::nullopt, /*is_in_crash_loop=*/true));
  for (const char* medium : {"memory", ""}) {
    status.members[0].storage.medium = medium;
    status.may_stop_one = false;
    EXPECT_FALSE(SurvivesAnotherCrash(status, std::nullopt));
    status.may_stop_one = true;
    EXPECT_TRUE(SurvivesAnotherCrash(status, std::nullopt) && SurvivesAnotherCrash(status, own));
    EXPECT_FALSE(SurvivesAnotherCrash(status, MemberId{"b", 2}));
  }
  status.answered_by = own;
  EXPECT_FALSE(SurvivesAnotherCrash(status, own));
}

}  // namespace
}  // namespace tenure::takeover
