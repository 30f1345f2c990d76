// A replica's session file, under its lock. docs/internals/raft.md has the argument.
#ifndef TENURE_OPEN_TAKEOVER_SESSION_FILE_H_
#define TENURE_OPEN_TAKEOVER_SESSION_FILE_H_

#include <cstddef>
#include <cstdint>  // Debian 12's flat_hash_map.h lacks it
#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "open/takeover/file_content.h"

namespace tenure::takeover {

// Each call blocks on the file. Not thread-safe. An error's message lacks the path.
class SessionFile {
 public:
  // Makes the file if it is missing, and takes its lock. Keeps the records of a process that has
  // certainly ended, and drops all others. A process that was just killed takes a moment to end, so
  // this waits for at most `patience`.
  static absl::StatusOr<std::unique_ptr<SessionFile>> Open(
      const std::string& path, absl::Duration patience = absl::Seconds(2));
  SessionFile(const SessionFile&) = delete;
  SessionFile& operator=(const SessionFile&) = delete;
  // Lets the next process have the lock. No guard of a recorded session may be valid any more.
  ~SessionFile();

  // The sessions of earlier processes, as Open found them.
  const std::vector<SessionRecord>& inherited() const { return inherited_; }
  // Whether an earlier process has inherited sessions too, within the last minute.
  bool is_in_crash_loop() const { return is_in_crash_loop_; }

  absl::Status Add(const SessionRecord& record);
  // OK if the session has no record. With `sync`, a later failure of the disk cannot bring it back.
  absl::Status Erase(SessionId session, bool sync);

 private:
  explicit SessionFile(int descriptor) : descriptor_(descriptor) {}

  absl::Status Lock(Instant give_up_at);
  absl::Status TakeOver(Instant give_up_at);
  void Inherit(const std::vector<SessionRecord>& slots);
  absl::StatusOr<std::string> ReadAll() const;
  absl::Status WriteSlot(std::size_t slot, const SessionRecord& record) const;
  absl::Status Write(std::size_t offset, absl::string_view bytes) const;
  // False after the host has closed the descriptor, whose number may now be that of its own file.
  bool HasDescriptor() const;

  const int descriptor_;
  FilePlace place_;
  std::vector<SessionRecord> inherited_;
  bool is_in_crash_loop_ = false;
  absl::flat_hash_map<SessionId, std::size_t> slot_of_;
  std::vector<std::size_t> free_slots_;
};

}  // namespace tenure::takeover

#endif  // TENURE_OPEN_TAKEOVER_SESSION_FILE_H_
