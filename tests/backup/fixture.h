// Three members with disks and a client, in virtual time. Backup files are real files.
#ifndef TENURE_TESTS_BACKUP_FIXTURE_H_
#define TENURE_TESTS_BACKUP_FIXTURE_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tenure/backup.h"
#include "tenure/coordinator.h"
#include "tests/member/cluster.h"
#include "tests/support/patience.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/status.h"

namespace tenure::backup {

using ::testing::HasSubstr;

template <typename T>
T ValueOf(absl::StatusOr<T> result) {
  EXPECT_OK(result);
  return result.ok() ? *std::move(result) : T();
}

inline std::string MessageOf(const absl::Status& status) { return std::string(status.message()); }

inline std::string ContentOf(const std::string& path) {
  std::ostringstream content;
  content << std::ifstream(path, std::ios::binary).rdbuf();
  return content.str();
}

class BackupFixture : public ::testing::Test {
 protected:
  // Enough outcomes of kLargeBytes for a backup of several parts.
  static constexpr int kLargeKeys = 30;
  static constexpr std::size_t kLargeBytes = 60'000;

  void Start() {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    client_ = Connect();
  }
  Coordinator Connect() {
    return ValueOf(
        world_.AddNode(absl::StrCat("client", ++clients_)).Open("tenure://n1:1,n2:1,n3:1"));
  }

  static std::string OutcomeOfKey(int key, std::size_t bytes) {
    return absl::StrCat(key, std::string(bytes, 'o'));
  }
  // Runs the operations with the keys from `first` up to, but not including, `end`. Returns how
  // many of them were not replayed.
  int Execute(int first, int end, std::size_t bytes = 0) {
    int ran = 0;
    for (int key = first; key < end; ++key) {
      const auto run = [&](Attempt&) -> absl::StatusOr<std::string> {
        ++ran;
        return OutcomeOfKey(key, bytes);
      };
      EXPECT_TRUE(ValueOf(client_.idempotency("s").Execute(absl::StrCat(key), "f", run)) ==
                  OutcomeOfKey(key, bytes))
          << key;
    }
    return ran;
  }
  Revision NextToken() {
    LockGuard guard = ValueOf(client_.mutex("token").Lock({.wait = absl::Minutes(5)}));
    const Revision token = guard.token();
    EXPECT_OK(guard.Unlock(kPatience));
    return token;
  }
  absl::Time WallClock() { return cluster_.options().wall_clock + world_.now(); }
  void AdvanceWallClock(absl::Duration time) { cluster_.options().wall_clock += time; }

  void Stop(int member) {
    if (cluster_.running(member)) cluster_.Kill(member);
  }
  void Wipe(int member) {
    Stop(member);
    cluster_.machine(member).disk().Wipe();
  }
  void WipeAll() {
    for (int i = 0; i < cluster_.size(); ++i) Wipe(i);
  }
  // Restores into the disk of a stopped member.
  absl::Status Restore(int member, Revision floor = 0) {
    testing::VirtualNode& machine = cluster_.machine(member);
    machine.Restart();
    absl::Status status = RestoreBackup(file_, *machine.NewStorage(),
                                        {.id = cluster_.name(member),
                                         .cluster = cluster_.list(),
                                         .revision_floor = floor,
                                         .now = WallClock()})
                              .status();
    AdvanceWallClock(absl::Seconds(1));
    return status;
  }
  bool AwaitHealthy() {
    return world_.RunUntil(
        [this] {
          return cluster_.Leader() >= 0 && cluster_.Status(cluster_.Leader()).may_stop_one;
        },
        absl::Seconds(30));
  }
  // Replaces the cluster by one from the backup, and connects a new client.
  void RestoreAll(Revision floor = 0) {
    WipeAll();
    AdvanceWallClock(absl::Minutes(1));
    ASSERT_EQ(Restore(0, floor), absl::OkStatus());
    cluster_.StartAll();
    ASSERT_TRUE(AwaitHealthy());
    client_ = Connect();
  }

  const testing::ScratchDirectory directory_;
  const std::string file_ = directory_ / "backup";
  testing::World world_{1};
  member::Cluster cluster_{world_, {.durable = true}};
  int clients_ = 0;
  Coordinator client_;
};

}  // namespace tenure::backup

#endif  // TENURE_TESTS_BACKUP_FIXTURE_H_
