// The client's side of a backup. src/member/snapshots/backups.h has the protocol.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "backup/backup_file.h"
#include "backup/output_file.h"
#include "base/descriptor.h"
#include "client/errors/describe.h"
#include "client/session/session_group.h"
#include "client/waiting/blocking.h"
#include "tenure/backup.h"
#include "tenure/coordinator.h"

namespace tenure {
namespace backup {
namespace {

constexpr int kRestartsMax = 10;

// The cluster whose backup is at `path`. Absent: there is no backup. Empty: there may be one.
std::optional<ClusterId> ClusterOfFile(const std::string& path) {
  const Descriptor file(OpenDescriptor(path, O_RDONLY | O_NONBLOCK));
  if (!file.open() && errno == ENOENT) return std::nullopt;
  char header[kHeaderBytes];
  const ssize_t size = file.open() ? pread(file.get(), header, sizeof header, 0) : -1;
  return size < 0 ? ClusterId() : ClusterInHeader({header, static_cast<std::size_t>(size)});
}

// Where the file at `path` goes before a backup of `cluster` replaces it. Empty: nowhere.
std::string PlaceForEarlierBackup(const std::string& path, const ClusterId& cluster) {
  const std::optional<ClusterId> earlier = path.empty() ? std::nullopt : ClusterOfFile(path);
  if (!earlier.has_value() || *earlier == cluster) return "";
  const std::string suffix = "." + (earlier->empty() ? "earlier" : earlier->ToString());
  std::string place = WithSuffix(path, suffix);
  struct stat taken;
  for (int number = 2; lstat(place.c_str(), &taken) == 0; ++number)
    place = WithSuffix(path, absl::StrCat(suffix, ".", number));
  return place;
}

class Download {
 public:
  Download(Backend* backend, OutputFile* file, const BackupOptions& options)
      : backend_(*backend), file_(*file), options_(options) {}

  absl::StatusOr<BackupInfo> Run() {
    for (int restarts = 0;; ++restarts) {
      absl::StatusOr<BackupInfo> info = Attempt();
      if (!absl::IsNotFound(info.status())) return info;
      if (restarts == kRestartsMax || !file_.CanRewind()) {
        return absl::UnavailableError(
            absl::StrCat("the backup is incomplete: ", info.status().message(), "; try again"));
      }
      if (absl::Status rewound = file_.Rewind(); !rewound.ok()) return rewound;
    }
  }

 private:
  using Step = BackupProgress::Step;

  // kNotFound: the leader does not have the copy.
  absl::StatusOr<BackupPart> Ask(ReadBackup read, absl::Duration timeout) {
    Command command{.operation = read};
    command.machine_version = VersionFor(command.operation);
    // The first request does not insist, because each repetition is a line in the audit log.
    absl::StatusOr<Reply> reply =
        client_internal::Block<absl::StatusOr<Reply>>(backend_.loop(), [&](auto done) {
          backend_.Call(command, {.timeout = timeout, .insist = read.backup != 0}, std::move(done));
        });
    if (!reply.ok()) return reply.status();
    if (reply->code == ReplyCode::kAbsent) return absl::NotFoundError(reply->message);
    if (reply->code != ReplyCode::kOk) return client_internal::RefusalStatus(*reply);
    auto* const part = std::get_if<BackupPart>(&reply->result);
    if (part == nullptr || (read.backup != 0 && part->backup != read.backup))
      return absl::InternalError("the leader's answer is not a part of this backup");
    return std::move(*part);
  }

  absl::StatusOr<BackupPart> Next(std::uint64_t offset, const BackupProgress& progress) {
    if (options_.progress) options_.progress(progress);
    if (options_.cancel.stop_requested()) return absl::CancelledError("the backup was cancelled");
    return Ask({copy_, offset}, options_.timeout);
  }

  absl::StatusOr<BackupPart> AwaitCopy() {
    copy_ = 0;
    while (true) {
      absl::StatusOr<BackupPart> part = Next(0, {Step::kPreparing});
      if (!part.ok()) return part;
      copy_ = part->backup;
      // A client follows a cluster that has lost its data. Its empty state must not replace a file.
      if (!cluster_.empty() && part->cluster != cluster_) {
        return absl::UnavailableError(absl::StrCat(
            "cluster ", part->cluster.ToString(), " has replaced cluster ", cluster_.ToString(),
            " during the backup; check that it has your data, and try again"));
      }
      cluster_ = part->cluster;
      if (part->bytes != 0) return part;
    }
  }

  absl::StatusOr<BackupInfo> Attempt() {
    absl::StatusOr<BackupPart> part = AwaitCopy();
    if (!part.ok()) return part.status();
    const std::uint64_t bytes = part->bytes;
    absl::StatusOr<BackupInfo> info = Receive(*std::move(part));
    // Lets the leader free the copy. Without this request, it does so a minute later.
    Ask({copy_, bytes}, absl::Seconds(1)).IgnoreError();
    return info;
  }

  absl::StatusOr<BackupInfo> Receive(BackupPart part) {
    const std::uint64_t bytes = part.bytes;
    const BackupInfo info = {part.cluster, part.revision, absl::FromUnixMillis(part.time_unix_ms),
                             part.keys, kHeaderBytes + bytes + kChecksumBytes};
    Sha256 checksum;
    const auto write = [&](absl::string_view data) {
      checksum.Add(data);
      return file_.Write(data);
    };
    if (absl::Status written = write(EncodeHeader(info)); !written.ok()) return written;
    for (std::uint64_t offset = 0;;) {
      if (part.data.size() > bytes - offset)
        return absl::InternalError("the leader sent a part of a wrong size");
      if (absl::Status written = write(part.data); !written.ok()) return written;
      offset += part.data.size();
      if (offset == bytes) break;
      absl::StatusOr<BackupPart> next =
          Next(offset, {Step::kReceiving, kHeaderBytes + offset, info.bytes});
      if (!next.ok()) return next.status();
      part = *std::move(next);
      if (part.data.empty()) return absl::InternalError("the leader sent an empty part");
    }
    if (absl::Status written = file_.Write(checksum.Finish()); !written.ok()) return written;
    const std::string kept = PlaceForEarlierBackup(file_.path(), info.cluster);
    if (absl::Status committed = file_.Commit(kept); !committed.ok()) return committed;
    if (!kept.empty() && options_.on_kept) options_.on_kept(kept);
    if (options_.progress) options_.progress({Step::kReceiving, info.bytes, info.bytes});
    return info;
  }

  Backend& backend_;
  OutputFile& file_;
  const BackupOptions& options_;
  ClusterId cluster_;       // of the first answer
  std::uint64_t copy_ = 0;  // BackupPart::backup
};

}  // namespace
}  // namespace backup

absl::StatusOr<BackupInfo> TakeBackup(const Coordinator& coordinator, TextArg path,
                                      const BackupOptions& options) {
  if (absl::Status refusal =
          client_internal::HandleRefusal(client_internal::SessionsOf(coordinator).get());
      !refusal.ok()) {
    return refusal;
  }
  backup::OutputFile file;
  if (absl::Status opened = file.Open(std::string(path)); !opened.ok()) return opened;
  return backup::Download(coordinator.backend().get(), &file, options).Run();
}

}  // namespace tenure
