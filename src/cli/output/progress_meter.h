// Shows the progress of a backup or restore on standard error. A terminal gets one line that
// changes. A log gets a line every two seconds, and one at the end of each step.
#ifndef TENURE_CLI_OUTPUT_PROGRESS_METER_H_
#define TENURE_CLI_OUTPUT_PROGRESS_METER_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "tenure/backup.h"
#include "tenure/types.h"

namespace tenure::cli {

// Such as "1.2GiB" or "300B".
std::string SizeWithUnit(std::uint64_t bytes);

class ProgressMeter {
 public:
  explicit ProgressMeter(std::string subcommand);

  void Show(const BackupProgress& progress);
  BackupProgressCallback callback() {
    return [this](const BackupProgress& progress) { Show(progress); };
  }
  // Erases the terminal's line. Call it before other output.
  void Clear();

 private:
  void ShowLater();

  const std::string subcommand_;
  const bool on_terminal_;
  Instant due_;
  BackupProgress::Step step_ = BackupProgress::Step::kPreparing;
  std::size_t width_ = 0;  // of the line on the terminal
};

}  // namespace tenure::cli

#endif  // TENURE_CLI_OUTPUT_PROGRESS_METER_H_
