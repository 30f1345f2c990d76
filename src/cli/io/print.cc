#include "cli/io/print.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "base/log/line_queue.h"
#include "cli/io/standard_error.h"
#include "cli/io/terminal.h"

namespace tenure::cli {

namespace {

// Waits until standard output is writable. Returns false if a termination signal arrives first.
bool AwaitWritable(Signals& signals) {
  while (true) {
    pollfd ready[] = {{STDOUT_FILENO, POLLOUT, 0}, {signals.descriptor(), POLLIN, 0}};
    poll(ready, 2, -1);
    if (ready[0].revents != 0) return true;
    const int signal = signals.Next();
    if (IsTerminationSignal(signal)) return false;
    if (IsJobStopSignal(signal)) StopBy(signal);
  }
}

}  // namespace

Printed Print(absl::string_view subcommand, absl::string_view text, Signals* signals) {
  while (!text.empty()) {
    if (signals != nullptr && !AwaitWritable(*signals)) return Printed::kInterrupted;
    // If poll reports a pipe as writable, PIPE_BUF bytes can be written without blocking (pipe(7)).
    const absl::string_view part = signals == nullptr ? text : text.substr(0, PIPE_BUF);
    if (WriteAll(STDOUT_FILENO, part)) {
      text.remove_prefix(part.size());
    } else if (errno == EPIPE) {
      return Printed::kPipeClosed;
    } else {
      WriteErrorLine(absl::StrCat("tenure ", subcommand,
                                  ": cannot write to standard output: ", std::strerror(errno)));
      return Printed::kFailed;
    }
  }
  return Printed::kAll;
}

}  // namespace tenure::cli
