// Buffers COMMAND's output for `tenure once`, and encodes it with the exit status.
#ifndef CLI_SUPERVISOR_KEPT_OUTPUT_H_
#define CLI_SUPERVISOR_KEPT_OUTPUT_H_

#include <poll.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/descriptor.h"
#include "cli/io/print.h"
#include "cli/io/signals.h"

namespace tenure::cli {

// The space in a stored outcome for the header line of EncodeOutcome.
inline constexpr std::size_t kOutcomeHeadBytes = 128;
// How much of COMMAND's output fits into the default ClusterLimits::response_bytes, and how much
// into the greatest.
inline constexpr std::size_t kKeptOutputDefault = (64 << 10) - kOutcomeHeadBytes;
inline constexpr std::size_t kKeptOutputMax = (1 << 20) - kOutcomeHeadBytes;
// `tenure once` holds back COMMAND's output until COMMAND exits, up to this many bytes. Beyond
// that, it prints the oldest output while COMMAND still runs.
inline constexpr std::size_t kUnprintedOutputMax = 16 << 20;

struct CommandOutcome {
  int exit_status = 0;
  std::uint64_t written = 0;  // the total size of COMMAND's output, in bytes
  std::string output = {};    // that output, or its first part
  std::string command = {};   // DigestOfCommand, or empty if any COMMAND may get this outcome

  friend bool operator==(const CommandOutcome&, const CommandOutcome&) = default;
};

// The SHA-256 of COMMAND's words, in 43 characters of base64url.
std::string DigestOfCommand(const std::vector<std::string>& words);

std::string EncodeOutcome(const CommandOutcome& outcome);
// Parses the result of EncodeOutcome. Returns kDataLoss if `stored` has another format, as when a
// program other than `tenure once` stored it.
absl::StatusOr<CommandOutcome> DecodeOutcome(absl::string_view stored);

// Captures the standard output of the processes that are forked between Redirect and Restore,
// through a pipe. When the pipe is full, they block until Proceed reads. So no output is lost,
// whatever its size.
class KeptOutput {
 public:
  // Points this process's standard output at the capturing pipe, until Restore is called.
  static absl::StatusOr<KeptOutput> Redirect();
  absl::Status Restore();

  // What to poll for before calling Proceed: input on the pipe, or room on standard output if the
  // buffer is full.
  pollfd awaited() const;
  // Reads some output from the pipe. If the buffer is full, prints some output instead.
  void Proceed();

  // Call this when COMMAND has exited. Returns the size of its output, and the first part of it.
  CommandOutcome Read(int exit_status);
  // Call this after Read. Prints the buffered output that Proceed has not printed yet.
  Printed PrintRest(Signals* signals);
  // Like PrintRest, but returns the output instead of printing it.
  std::string DrainRest();

 private:
  bool full() const { return unprinted_bytes_ > kUnprintedOutputMax; }
  // Returns the number of bytes that it has read, or 0 if there are none.
  std::size_t ReadFromPipe();
  void PrintPart(Signals* signals);

  Descriptor read_;
  Descriptor write_;     // kept open, so that `read_` never reaches end of file
  Descriptor standard_;  // a copy of the original standard output, for Restore
  CommandOutcome outcome_;
  std::deque<std::string> unprinted_;  // buffered output, in parts of at most PIPE_BUF bytes
  std::size_t unprinted_bytes_ = 0;
  // The result of the last write to standard output. Once it is not kAll, further output is no
  // longer printed, but is still counted and stored.
  Printed printed_ = Printed::kAll;
};

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_KEPT_OUTPUT_H_
