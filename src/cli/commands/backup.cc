// `tenure backup` and `tenure restore`.
#include "tenure/backup.h"

#include <signal.h>
#include <unistd.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/io/print.h"
#include "cli/io/standard_error.h"
#include "cli/output/progress_meter.h"
#include "config/settings.h"
#include "storage/sqlite/restore_directory.h"

namespace tenure::cli {
namespace {

std::string SummaryOf(const BackupInfo& info) {
  return absl::StrCat(info.keys, info.keys == 1 ? " key, " : " keys, ", SizeWithUnit(info.bytes),
                      ", taken at ",
                      absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", info.time, absl::UTCTimeZone()),
                      " from cluster ", info.cluster.ToString(), " at revision ", info.revision);
}

// A closed pipe, or a limit on the size of files, then gives an error message.
void IgnoreSignalsOfWrites() {
  signal(SIGPIPE, SIG_IGN);
  signal(SIGXFSZ, SIG_IGN);
}

absl::StatusOr<BackupInfo> ConnectAndTake(const BackupFlags& flags, ProgressMeter& meter) {
  if (flags.file == "-" && isatty(STDOUT_FILENO) == 1)
    return absl::InvalidArgumentError("standard output is a terminal: give a file's name");
  const absl::StatusOr<Coordinator> coordinator = ConnectTo(flags.endpoints);
  if (!coordinator.ok()) return coordinator.status();
  const auto warn = [&](const std::string& kept) {
    meter.Clear();
    Complain("backup", absl::StrCat("warning: ", flags.file,
                                    " is of another cluster, or cannot be read. It is kept as ",
                                    kept, ". Check that this cluster has your data"));
  };
  return TakeBackup(*coordinator, flags.file,
                    {.timeout = flags.timeout, .progress = meter.callback(), .on_kept = warn});
}

absl::StatusOr<BackupInfo> CheckOrRestore(const RestoreFlags& flags, ProgressMeter& meter) {
  if (flags.check) return CheckBackup(flags.file, meter.callback());
#ifdef TENURE_WITH_SQLITE
  absl::StatusOr<BackupInfo> info;
  const absl::Status restored = sqlite::RestoreDirectory(flags.data, [&](Storage& storage) {
    info = RestoreBackup(flags.file, storage,
                         {.id = flags.id,
                          .cluster = flags.cluster,
                          .revision_floor = flags.revision_floor,
                          .progress = meter.callback()});
    return info.status();
  });
  return restored.ok() ? info : restored;
#else
  return absl::InvalidArgumentError(
      "this program has no storage on disk: build it with TENURE_BUILD_SQLITE=ON");
#endif
}

}  // namespace

int RunBackup(const BackupFlags& flags) {
  IgnoreSignalsOfWrites();
  ProgressMeter meter("backup");
  const absl::StatusOr<BackupInfo> info = ConnectAndTake(flags, meter);
  meter.Clear();
  if (!info.ok()) {
    Complain("backup", absl::StrCat(absl::IsUnimplemented(info.status()) &&
                                            SchemeOf(flags.endpoints) == nullptr
                                        ? "upgrade the members first; the leader says: "
                                        : "",
                                    info.status().message()));
    return absl::IsFailedPrecondition(info.status()) ? kExitNotPrinted
                                                     : ExitStatusFor(info.status());
  }
  if (flags.file == "-") {
    WriteErrorLine(absl::StrCat("Wrote the backup: ", SummaryOf(*info), "."));
    return kExitOk;
  }
  return ExitStatusFor(
      Print("backup", absl::StrCat("Wrote ", flags.file, ": ", SummaryOf(*info), ".\n")));
}

int RunRestore(const RestoreFlags& flags) {
  IgnoreSignalsOfWrites();
  if (const std::string warning = config::DataPathWarning(flags.data); !warning.empty())
    Complain("restore", warning);
  ProgressMeter meter("restore");
  const absl::StatusOr<BackupInfo> info = CheckOrRestore(flags, meter);
  meter.Clear();
  if (const absl::Status& why = info.status(); !why.ok()) {
    Complain("restore", why.message());
    if (absl::IsDataLoss(why) || absl::IsUnimplemented(why)) return kExitBadBackup;
    return absl::IsInvalidArgument(why) ? kExitUsage : kExitNotPrinted;
  }
  return ExitStatusFor(Print(
      "restore",
      flags.check
          ? absl::StrCat("The backup is intact: ", SummaryOf(*info), ".\n")
          : absl::StrCat("Restored ", flags.data, ": ", SummaryOf(*info), ".\nStart ", flags.id,
                         " on it. Start all other members with their data moved aside.\n")));
}

}  // namespace tenure::cli
