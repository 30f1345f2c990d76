#include "cli/io/standard_error.h"

#include <unistd.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/require.h"
#include "cli/io/line_queue.h"

namespace tenure::cli {
namespace {

// Never destroyed, because other threads may write while the process ends.
LineQueue* error_queue = nullptr;

void WriteErrorNow(absl::string_view line) { WriteAll(STDERR_FILENO, absl::StrCat(line, "\n")); }

std::string WithLocalTime(absl::string_view line) {
  const absl::Time now = absl::Now();  // wall-clock: for the people who read the log
  return absl::StrCat(absl::FormatTime("%Y-%m-%d %H:%M:%E3S ", now, absl::LocalTimeZone()), line);
}

}  // namespace

absl::Status QueueStandardError() {
  Require(error_queue == nullptr, "QueueStandardError must be called only once");
  absl::StatusOr<std::unique_ptr<LineQueue>> queue = LineQueue::Start(
      {.name = "standard error", .write = WriteErrorNow, .on_dropped = [](std::uint64_t lines) {
         WriteErrorNow(WithLocalTime(
             absl::StrCat("tenure: dropped ", lines,
                          " lines here, because standard error was not read in time")));
       }});
  if (queue.ok()) error_queue = queue->release();
  return queue.status();
}

void WriteErrorLine(absl::string_view line) {
  if (error_queue == nullptr) return WriteErrorNow(line);
  error_queue->Add(std::string(line));
}

void WriteLogLine(absl::string_view line) { WriteErrorLine(WithLocalTime(line)); }

void FlushStandardError() {
  if (error_queue != nullptr) error_queue->Flush();
}

}  // namespace tenure::cli
