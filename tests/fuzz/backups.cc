// Fuzzes the parser of backup files.
#include <string>
#include <variant>
#include <vector>

#include "backup/backup_file.h"
#include "tests/fuzz/target.h"

namespace tenure::fuzz {
namespace {

std::string WithChecksum(absl::string_view content) {
  Sha256 checksum;
  checksum.Add(content);
  return std::string(content) + checksum.Finish();
}

std::vector<std::string> BackupSeeds() {
  machine::Machine state;
  Require(state.Start({.machine_version = kNewestMachineVersion}, 0).ok(), "the machine starts");
  std::vector<std::string> seeds;
  Command command = {.key = {1, 2}};
  for (const Operation& operation : {Operation(OpenSession{1, "a"}), Operation(AcquireLock{"b"}),
                                     Operation(Begin{.key = "c"})}) {
    command.operation = operation;
    const Reply reply = state.Apply(0, {command}).replies.at(0);
    if (const auto* const opened = std::get_if<SessionOpened>(&reply.result))
      command.session = opened->session;
    ++command.sequence;
    std::string snapshot;
    state.FreezeForBackup()->Next(1 << 20, &snapshot);
    const BackupInfo info = {
        .revision = state.revision(),
        .keys = state.key_count(),
        .bytes = backup::kHeaderBytes + snapshot.size() + backup::kChecksumBytes};
    seeds.push_back(WithChecksum(backup::EncodeHeader(info) + snapshot));
  }
  return seeds;
}

bool ParsesAsBackup(absl::string_view bytes, std::size_t part_bytes) {
  backup::BackupParser parser;
  for (std::size_t at = 0; at < bytes.size(); at += part_bytes) {
    if (!parser.Add(bytes.substr(at, part_bytes)).ok()) return false;
  }
  absl::StatusOr<backup::LoadedBackup> loaded = parser.Finish();
  if (!loaded.ok()) return false;
  Require(loaded->info.bytes == bytes.size(), "a backup has the size that its header gives");
  Require(!loaded->state.PrepareRestored(1, 1, "").ok() || loaded->state.session_count() == 0,
          "a restore leaves no session");
  return true;
}

void ReadBackupFile(absl::string_view bytes) {
  const bool parsed = ParsesAsBackup(bytes, 1 << 20);
  Require(parsed == ParsesAsBackup(bytes, 1 + bytes.size() % 97),
          "the parts' size does not matter");
  if (bytes.size() < backup::kChecksumBytes) return;
  // The fuzzer cannot guess a checksum, so the input also gets the right one.
  const std::string sealed = WithChecksum(bytes.substr(0, bytes.size() - backup::kChecksumBytes));
  Require(!parsed || sealed == bytes, "a backup with a wrong checksum is refused");
  ParsesAsBackup(sealed, 1 << 20);
}

}  // namespace

const Target kBackups = {"backups", BackupSeeds, ReadBackupFile};

}  // namespace tenure::fuzz
