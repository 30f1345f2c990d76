#include "cli/supervisor/kept_output.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/sha256.h"
#include "cli/io/system_error.h"

namespace tenure::cli {
namespace {

constexpr absl::string_view kHead = "tenure once 1 ";
constexpr absl::string_view kCommandField = " command=";

}  // namespace

std::string DigestOfCommand(const std::vector<std::string>& words) {
  return absl::WebSafeBase64Escape(Sha256Of(absl::StrJoin(words, absl::string_view("\0", 1))));
}

// The encoding is one readable line with the exit status and the output's size, followed by the
// output. The line has the field `kept` only if the output was not cut at kKeptOutputDefault, and
// `command` only if that is known.
std::string EncodeOutcome(const CommandOutcome& outcome) {
  const std::size_t kept = outcome.output.size();
  const bool usual = kept == std::min<std::uint64_t>(outcome.written, kKeptOutputDefault);
  return absl::StrCat(kHead, "status=", outcome.exit_status, " bytes=", outcome.written,
                      usual ? "" : absl::StrCat(" kept=", kept),
                      outcome.command.empty() ? "" : kCommandField, outcome.command, "\n",
                      outcome.output);
}

absl::StatusOr<CommandOutcome> DecodeOutcome(absl::string_view stored) {
  const absl::Status not_an_outcome =
      absl::DataLossError("what is stored for this key was not written by `tenure once`");
  const std::size_t end = stored.find('\n');
  absl::string_view head = stored.substr(0, end);
  if (end == absl::string_view::npos || !absl::ConsumePrefix(&head, kHead)) return not_an_outcome;
  const std::pair<absl::string_view, std::string> parts =
      absl::StrSplit(head, absl::MaxSplits(kCommandField, 1));
  const std::vector<absl::string_view> fields = absl::StrSplit(parts.first, ' ');
  CommandOutcome outcome = {.command = parts.second};
  if (fields.size() != 2 && fields.size() != 3) return not_an_outcome;
  absl::string_view status = fields[0], bytes = fields[1];
  if (!absl::ConsumePrefix(&status, "status=") || !absl::ConsumePrefix(&bytes, "bytes=") ||
      !absl::SimpleAtoi(status, &outcome.exit_status) ||
      !absl::SimpleAtoi(bytes, &outcome.written) || outcome.exit_status < 0 ||
      outcome.exit_status > 255) {
    return not_an_outcome;
  }
  std::uint64_t kept = std::min<std::uint64_t>(outcome.written, kKeptOutputDefault);
  if (fields.size() == 3) {
    absl::string_view cut = fields[2];
    if (!absl::ConsumePrefix(&cut, "kept=") || !absl::SimpleAtoi(cut, &kept)) return not_an_outcome;
  }
  outcome.output = std::string(stored.substr(end + 1));
  if (outcome.output.size() != kept || kept > outcome.written) return not_an_outcome;
  return outcome;
}

absl::StatusOr<KeptOutput> KeptOutput::Redirect() {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return SystemError("make a pipe");
  KeptOutput kept;
  kept.read_ = Descriptor(ends[0]);
  kept.write_ = Descriptor(ends[1]);
  fcntl(kept.read_.get(), F_SETFL, O_NONBLOCK);
  kept.standard_ = Descriptor(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3));
  if (dup2(kept.write_.get(), STDOUT_FILENO) < 0) return SystemError("redirect standard output");
  return kept;
}

absl::Status KeptOutput::Restore() {
  if (!standard_.open()) {  // standard output was closed before Redirect
    close(STDOUT_FILENO);
    return absl::OkStatus();
  }
  if (dup2(standard_.get(), STDOUT_FILENO) < 0) return SystemError("restore standard output");
  standard_.Close();
  return absl::OkStatus();
}

pollfd KeptOutput::awaited() const {
  return full() ? pollfd{STDOUT_FILENO, POLLOUT, 0} : pollfd{read_.get(), POLLIN, 0};
}

void KeptOutput::Proceed() {
  if (full()) {
    // The caller's poll found standard output writable. A part has at most PIPE_BUF bytes, so
    // writing it to a pipe does not block (pipe(7)).
    PrintPart(nullptr);
  } else {
    ReadFromPipe();
  }
}

std::size_t KeptOutput::ReadFromPipe() {
  char buffer[64 * 1024];
  const ssize_t size = read(read_.get(), buffer, sizeof(buffer));
  if (size <= 0) return 0;
  const auto bytes_read = static_cast<std::size_t>(size);
  outcome_.written += bytes_read;
  outcome_.output.append(buffer, std::min(bytes_read, kKeptOutputMax - outcome_.output.size()));
  for (absl::string_view rest(buffer, bytes_read); !rest.empty() && printed_ == Printed::kAll;) {
    if (unprinted_.empty() || unprinted_.back().size() == PIPE_BUF) unprinted_.emplace_back();
    const absl::string_view part = rest.substr(0, PIPE_BUF - unprinted_.back().size());
    unprinted_.back().append(part.data(), part.size());
    unprinted_bytes_ += part.size();
    rest.remove_prefix(part.size());
  }
  return bytes_read;
}

void KeptOutput::PrintPart(Signals* signals) {
  printed_ = Print("once", unprinted_.front(), signals);
  unprinted_bytes_ -= unprinted_.front().size();
  unprinted_.pop_front();
  if (printed_ == Printed::kAll) return;
  unprinted_.clear();
  unprinted_bytes_ = 0;
}

Printed KeptOutput::PrintRest(Signals* signals) {
  while (!unprinted_.empty()) PrintPart(signals);
  return printed_;
}

std::string KeptOutput::DrainRest() {
  unprinted_bytes_ = 0;
  return absl::StrJoin(std::exchange(unprinted_, {}), "");
}

CommandOutcome KeptOutput::Read(int exit_status) {
  // Reads only what is there now, because processes that COMMAND left running may continue to
  // write.
  int left = 0;
  ioctl(read_.get(), FIONREAD, &left);
  for (std::size_t bytes_read = 1; left > 0 && bytes_read > 0; left -= static_cast<int>(bytes_read))
    bytes_read = ReadFromPipe();
  outcome_.exit_status = exit_status;
  return outcome_;
}

}  // namespace tenure::cli
