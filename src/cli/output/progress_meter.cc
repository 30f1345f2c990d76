#include "cli/output/progress_meter.h"

#include <unistd.h>

#include <cstdio>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cli/io/standard_error.h"
#include "config/units.h"
#include "tenure/loop.h"

namespace tenure::cli {
namespace {

std::string TextOfProgress(const BackupProgress& progress) {
  using Step = BackupProgress::Step;
  if (progress.step == Step::kPreparing) return "waiting for the leader's copy";
  const char* const verb = progress.step == Step::kReceiving ? "received "
                           : progress.step == Step::kReading ? "checked "
                                                             : "stored ";
  std::string text = absl::StrCat(verb, SizeWithUnit(progress.done_bytes));
  if (progress.total_bytes == 0) return text;
  return absl::StrCat(text, " of ", SizeWithUnit(progress.total_bytes), " (",
                      100 * progress.done_bytes / progress.total_bytes, " %)");
}

}  // namespace

std::string SizeWithUnit(std::uint64_t bytes) {
  return config::FormatRoundedSize(bytes) + (bytes < 1024 ? "B" : "");
}

ProgressMeter::ProgressMeter(std::string subcommand)
    : subcommand_(std::move(subcommand)), on_terminal_(isatty(STDERR_FILENO) == 1) {
  ShowLater();
}

void ProgressMeter::ShowLater() {
  due_ = ReadMonotonicClocks() + (on_terminal_ ? absl::Milliseconds(100) : absl::Seconds(2));
}

void ProgressMeter::Show(const BackupProgress& progress) {
  const std::string prefix = absl::StrCat("tenure ", subcommand_, ": ");
  if (progress.step < std::exchange(step_, progress.step)) {
    Clear();
    WriteErrorLine(prefix + "starts over, because the leader has changed or has dropped its copy");
  }
  const bool ends_step = progress.total_bytes != 0 && progress.done_bytes == progress.total_bytes;
  if (!ends_step && !ReadMonotonicClocks().Reached(due_)) return;
  ShowLater();
  const std::string line = prefix + TextOfProgress(progress);
  if (!on_terminal_) return WriteErrorLine(line);
  Clear();
  std::fputs(line.c_str(), stderr);
  width_ = line.size();
}

void ProgressMeter::Clear() {
  if (width_ == 0) return;
  std::fputs(absl::StrCat("\r", std::string(std::exchange(width_, 0), ' '), "\r").c_str(), stderr);
}

}  // namespace tenure::cli
