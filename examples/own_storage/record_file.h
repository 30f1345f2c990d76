// A file of records that survives a power failure. It knows nothing about Tenure.
//
// A record is its body's length (8 bytes), a checksum (8 bytes) and the body. Each record is synced
// before the next is written. So a crash can tear only the last record.
#ifndef EXAMPLES_OWN_STORAGE_RECORD_FILE_H_
#define EXAMPLES_OWN_STORAGE_RECORD_FILE_H_

#include <fcntl.h>
#include <openssl/sha.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

// Not thread-safe. After an error, do not write again: a failed sync may have dropped the data
// (https://wiki.postgresql.org/wiki/Fsync_Errors).
class RecordFile {
 public:
  // The directory must exist, and its own entry must be on disk.
  explicit RecordFile(std::string directory)
      : directory_(std::move(directory)), path_(directory_ + "/records") {}
  RecordFile(const RecordFile&) = delete;
  RecordFile& operator=(const RecordFile&) = delete;
  ~RecordFile() {
    if (file_ >= 0) close(file_);
    if (lock_ < 0) return;
    flock(lock_, LOCK_UN);  // close() alone would leave the lock to a forked child (flock(2))
    close(lock_);
  }

  // Locks the directory, and returns the bodies of all records except a torn last one. Call it
  // once, and call Replace next.
  absl::StatusOr<std::vector<std::string>> Load() {
    lock_ = open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock_ < 0) return Error("open its directory");
    if (flock(lock_, LOCK_EX | LOCK_NB) != 0) return Error("lock it; is another member using it?");
    std::vector<std::string> bodies;
    const int file = open(path_.c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0 && errno == ENOENT) return bodies;
    if (file < 0) return Error("open it");
    const absl::Cleanup closer = [file] { close(file); };
    std::string bytes;
    char block[1 << 16];
    for (ssize_t got = 0; (got = read(file, block, sizeof block)) != 0;) {
      if (got < 0 && errno != EINTR) return Error("read it");
      if (got > 0) bytes.append(block, static_cast<std::size_t>(got));
    }

    std::size_t at = 0;
    while (const std::optional<absl::string_view> body = BodyAt(bytes, at)) {
      bodies.emplace_back(*body);
      at += kHeaderBytes + body->size();
    }
    // A bad record is damage if an intact one follows. So is a bad first one, which Replace wrote.
    bool damaged = bodies.empty();
    for (std::size_t next = at + 1; !damaged && next < bytes.size(); ++next) {
      damaged = BodyAt(bytes, next).has_value();
    }
    if (!damaged) return bodies;
    return absl::DataLossError(absl::StrCat(path_, " is damaged at byte ", at,
                                            "; move the file aside, and start the member"));
  }

  // Adds a record, and returns when it is on disk. `body` must not be empty.
  absl::Status Append(absl::string_view body) {
    const std::string record = absl::StrCat(Word(body.size()), Checksum(size_, body), body);
    for (absl::string_view rest = record; !rest.empty();) {
      const ssize_t written = write(file_, rest.data(), rest.size());
      if (written < 0 && errno != EINTR) return Error("write it");
      if (written > 0) rest.remove_prefix(static_cast<std::size_t>(written));
    }
    size_ += record.size();
    return fdatasync(file_) == 0 ? absl::OkStatus() : Error("sync it");
  }

  // Atomically replaces all records with this one.
  absl::Status Replace(absl::string_view body) {
    const std::string fresh = path_ + ".new";
    if (file_ >= 0) close(file_);
    file_ = open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file_ < 0) return Error("create its replacement");
    size_ = 0;
    if (absl::Status status = Append(body); !status.ok()) return status;
    first_record_bytes_ = size_;
    if (rename(fresh.c_str(), path_.c_str()) != 0) return Error("replace it");
    // The new name is durable only after a sync of the directory: see fsync(2).
    return fsync(lock_) == 0 ? absl::OkStatus() : Error("sync its directory");
  }

  std::uint64_t size() const { return size_; }
  std::uint64_t first_record_bytes() const { return first_record_bytes_; }

 private:
  static constexpr std::size_t kHeaderBytes = 16;

  // Eight bytes, the lowest first.
  static std::string Word(std::uint64_t number) {
    std::string bytes;
    for (int shift = 0; shift < 64; shift += 8) bytes += static_cast<char>(number >> shift);
    return bytes;
  }

  // It covers the record's offset, so a record is valid only in its own place.
  static std::string Checksum(std::uint64_t offset, absl::string_view body) {
    const std::string covered = absl::StrCat(Word(offset), body);
    unsigned char digest[SHA256_DIGEST_LENGTH];
    const auto* const bytes = reinterpret_cast<const unsigned char*>(covered.data());
    // A member starts only if OpenSSL has SHA-256.
    if (SHA256(bytes, covered.size(), digest) == nullptr) std::abort();
    return std::string(digest, digest + 8);
  }

  // The body of the record at this offset, if that record is intact.
  static std::optional<absl::string_view> BodyAt(absl::string_view bytes, std::size_t at) {
    if (bytes.size() - at < kHeaderBytes) return std::nullopt;
    std::uint64_t length = 0;
    for (std::size_t i = 8; i-- > 0;) {
      length = length << 8 | static_cast<unsigned char>(bytes[at + i]);
    }
    if (length == 0 || length > bytes.size() - at - kHeaderBytes) return std::nullopt;
    const absl::string_view body = bytes.substr(at + kHeaderBytes, length);
    if (bytes.substr(at + 8, 8) != Checksum(at, body)) return std::nullopt;
    return body;
  }

  absl::Status Error(absl::string_view what) const {
    const int error = errno;
    return absl::UnavailableError(
        absl::ErrnoToStatus(error, absl::StrCat(path_, ": cannot ", what)).message());
  }

  const std::string directory_;
  const std::string path_;
  int lock_ = -1;  // the directory
  int file_ = -1;
  std::uint64_t size_ = 0;
  std::uint64_t first_record_bytes_ = 0;
};

#endif  // EXAMPLES_OWN_STORAGE_RECORD_FILE_H_
