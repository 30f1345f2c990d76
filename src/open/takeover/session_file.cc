#include "open/takeover/session_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <system_error>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "base/descriptor.h"
#include "base/threads/close_on_fork.h"
#include "open/takeover/processes.h"
#include "tenure/loop.h"

namespace tenure::takeover {
namespace {

constexpr absl::Duration kCrashLoopWithin = absl::Minutes(1);

// Neither flock(2) nor /proc offers a wait with a timeout.
bool PollUntil(Instant give_up_at, absl::FunctionRef<bool()> is_done) {
  while (!is_done()) {
    if (ReadMonotonicClocks().Reached(give_up_at)) return false;
    absl::SleepFor(absl::Milliseconds(5));
  }
  return true;
}

absl::Status FileError(absl::string_view action) {
  return absl::UnavailableError(
      absl::StrCat("cannot ", action, " it: ", std::generic_category().message(errno)));
}

// On these, a lock can end while its process lives (fcntl(2), Lost locks). The numbers are those of
// statfs(2) and linux/magic.h.
bool IsOfNetwork(const struct statfs& system) {
  constexpr std::uint32_t kTypes[] = {
      0x6969,      // NFS
      0x517b,      // SMB
      0xfe534d42,  // SMB2
      0xff534d42,  // CIFS
      0x00c36400,  // Ceph
      0x01021997,  // 9P
      0x5346414f,  // AFS
      0x6b414653,  // kAFS
      0x7461636f,  // OCFS2
      0x65735546,  // FUSE, which includes virtiofs and GlusterFS
  };
  return std::ranges::contains(kTypes, static_cast<std::uint32_t>(system.f_type));
}

}  // namespace

absl::StatusOr<std::unique_ptr<SessionFile>> SessionFile::Open(const std::string& path,
                                                               absl::Duration patience) {
  const Instant give_up_at = ReadMonotonicClocks() + patience;
  const int descriptor = OpenCloseOnFork([&path] {
    return OpenDescriptor(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_NOCTTY | O_NONBLOCK, 0600);
  });
  if (descriptor < 0 && errno == ELOOP)
    return absl::FailedPreconditionError("it is a symbolic link: name the file itself");
  if (descriptor < 0) return FileError("open");
  std::unique_ptr<SessionFile> file(new SessionFile(descriptor));
  if (absl::Status locked = file->Lock(give_up_at); !locked.ok()) return locked;
  if (absl::Status taken = file->TakeOver(give_up_at); !taken.ok()) return taken;
  return file;
}

SessionFile::~SessionFile() { CloseCloseOnFork(descriptor_); }

absl::Status SessionFile::Lock(Instant give_up_at) {
  struct stat file = {};
  struct statfs system = {};
  if (fstat(descriptor_, &file) != 0 || fstatfs(descriptor_, &system) != 0)
    return FileError("inspect");
  if (!S_ISREG(file.st_mode) || file.st_uid != geteuid())
    return absl::FailedPreconditionError("it must be a regular file of this process's user");
  if (IsOfNetwork(system))
    return absl::FailedPreconditionError("it must be on a local file system, such as /run");
  const absl::StatusOr<std::string> boot_id = BootId();
  if (!boot_id.ok()) return boot_id.status();
  place_ = {*boot_id, file.st_dev, file.st_ino};
  absl::Status locked;
  const auto tries = [&] {
    if (flock(descriptor_, LOCK_EX | LOCK_NB) == 0) return true;
    if (errno != EWOULDBLOCK) locked = FileError("lock");
    return !locked.ok();
  };
  if (PollUntil(give_up_at, tries)) return locked;
  return absl::FailedPreconditionError(
      "another replica has its lock: give each replica a file of its own, and let each process end "
      "before its successor starts");
}

absl::Status SessionFile::TakeOver(Instant give_up_at) {
  const absl::StatusOr<ProcessId> self = ThisProcess();
  if (!self.ok()) return self.status();
  const absl::StatusOr<std::string> bytes = ReadAll();
  if (!bytes.ok()) return bytes.status();
  if (!MayOverwrite(*bytes))
    return absl::FailedPreconditionError("it has other content: name another file, or delete it");
  if (fchmod(descriptor_, 0600) != 0) return FileError("protect");

  const std::optional<FileContent> content = DecodeContent(*bytes);
  const auto has_ended = [&] { return !MayRun(content->writer); };
  // A dying process frees its lock before /proc shows its end.
  const bool inherits = content.has_value() && content->place == place_ &&
                        content->writer != *self &&
                        std::ranges::any_of(content->slots, &SessionRecord::session) &&
                        PollUntil(give_up_at, has_ended);
  // First, because the header would vouch for the records.
  if (!inherits && ftruncate(descriptor_, 0) != 0) return FileError("empty");
  if (inherits) Inherit(content->slots);
  return Write(0, EncodeHeader(place_, *self));
}

// The slot of the session 0 has the time of the last inheritance.
void SessionFile::Inherit(const std::vector<SessionRecord>& slots) {
  const auto now_ns = static_cast<std::uint64_t>(ReadMonotonicClocks().boottime_ns());
  for (std::size_t slot = 0; slot < slots.size(); ++slot) {
    const SessionRecord& record = slots[slot];
    if (record == SessionRecord() || !slot_of_.try_emplace(record.session, slot).second) {
      free_slots_.push_back(slot);
    } else if (record.session == 0) {
      is_in_crash_loop_ = absl::Nanoseconds(now_ns - record.key.high) < kCrashLoopWithin &&
                          record.key.high <= now_ns;
    } else {
      inherited_.push_back(record);
    }
  }
  Add({.session = 0, .key = {.high = now_ns}}).IgnoreError();  // then a loop is only not damped
}

absl::StatusOr<std::string> SessionFile::ReadAll() const {
  std::string bytes;
  while (bytes.size() <= kHeaderBytes + kSlotsMax * kSlotBytes) {
    char part[4096];
    const ssize_t size =
        TEMP_FAILURE_RETRY(pread(descriptor_, part, sizeof(part), std::ssize(bytes)));
    if (size < 0) return FileError("read");
    if (size == 0) break;
    bytes.append(part, static_cast<std::size_t>(size));
  }
  return bytes;
}

absl::Status SessionFile::Add(const SessionRecord& record) {
  if (!slot_of_.contains(record.session)) {
    if (slot_of_.size() == kSlotsMax)
      return absl::ResourceExhaustedError(absl::StrCat("it has ", kSlotsMax, " sessions already"));
    if (free_slots_.empty()) free_slots_.push_back(slot_of_.size());
    slot_of_[record.session] = free_slots_.back();
    free_slots_.pop_back();
  }
  // The slot stays taken after a failure, because a part of the write may have arrived.
  return WriteSlot(slot_of_[record.session], record);
}

absl::Status SessionFile::Erase(SessionId session, bool sync) {
  const auto found = slot_of_.find(session);
  if (found == slot_of_.end()) return absl::OkStatus();
  if (absl::Status written = WriteSlot(found->second, {}); !written.ok()) return written;
  if (sync && fdatasync(descriptor_) != 0) return FileError("sync");
  free_slots_.push_back(found->second);
  slot_of_.erase(found);
  return absl::OkStatus();
}

absl::Status SessionFile::WriteSlot(std::size_t slot, const SessionRecord& record) const {
  return Write(kHeaderBytes + slot * kSlotBytes, EncodeSlot(record));
}

absl::Status SessionFile::Write(std::size_t offset, absl::string_view bytes) const {
  if (!HasDescriptor())
    return absl::FailedPreconditionError("the program has closed Tenure's descriptor of it");
  while (!bytes.empty()) {
    const ssize_t size = TEMP_FAILURE_RETRY(
        pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(offset)));
    if (size <= 0) return FileError("write");
    bytes.remove_prefix(static_cast<std::size_t>(size));
    offset += static_cast<std::size_t>(size);
  }
  return absl::OkStatus();
}

bool SessionFile::HasDescriptor() const {
  struct stat file = {};
  return fstat(descriptor_, &file) == 0 && file.st_dev == place_.device &&
         file.st_ino == place_.inode;
}

}  // namespace tenure::takeover
