#include "member/access/rule_file.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/read_file.h"

namespace tenure::member {
namespace {

constexpr absl::Duration kReadInterval = absl::Seconds(1);
// The largest rule file that a running member reloads, about 80,000 rules. A larger file is read
// only at the start.
constexpr std::size_t kFileBytesMax = 4 << 20;
// The largest one at the start. A larger file is probably the wrong one, and a device may not end.
constexpr std::size_t kFileBytesMaxAtStart = 64 << 20;
constexpr std::size_t kRulesPerTurn = 500;
constexpr std::size_t kWarningsInStatus = 3;

// Reads the file only if it is a regular one, because this runs on the Loop. A FIFO would block in
// open() or read(), and a device may never end.
absl::StatusOr<std::string> ReadRegularFile(const std::string& path) {
  const absl::Status unreadable = absl::NotFoundError("it cannot be read, or is empty");
  struct stat facts = {};
  if (stat(path.c_str(), &facts) != 0) return unreadable;
  if (!S_ISREG(facts.st_mode)) {
    return absl::FailedPreconditionError(
        "it is not a regular file, so it is read only at the start");
  }
  const auto size = static_cast<std::size_t>(facts.st_size);
  if (size > kFileBytesMax) {
    return absl::FailedPreconditionError(absl::StrCat("it has more than ", kFileBytesMax >> 20,
                                                      " MiB, so it is read only at the start"));
  }
  // A FIFO may have taken the file's place since stat(), so the read does not wait.
  absl::StatusOr<std::string> content = ReadFile(path, size, /*wait=*/false);
  // A file whose size has changed since stat() is being written. Its last rule could be cut to a
  // shorter prefix, which covers more names than intended.
  if (size == 0 || !content.ok() || content->size() != size) return unreadable;
  return content;
}

}  // namespace

absl::StatusOr<std::string> ReadRulesAtStart(const std::string& path) {
  absl::StatusOr<std::string> content = ReadFile(path, kFileBytesMaxAtStart);
  if (content.ok() && !content->empty()) return content;
  return absl::InvalidArgumentError(absl::StrCat(
      "permissions: '", path,
      "' cannot be read: ", content.ok() ? "it is empty" : content.status().message()));
}

std::string RuleFile::About(absl::string_view what) const {
  return absl::StrCat("permissions: ", path(), ", ", what);
}

absl::Status RuleFile::Open() {
  if (path().empty()) return absl::OkStatus();
  absl::StatusOr<std::string> content = ReadRulesAtStart(path());
  if (!content.ok()) return content.status();
  content_ = *std::move(content);
  absl::StatusOr<Permissions> parsed = Permissions::Parse(content_);
  if (!parsed.ok()) return absl::InvalidArgumentError(About(parsed.status().message()));
  permissions_ = *std::move(parsed);
  return absl::OkStatus();
}

bool RuleFile::Refresh() {
  if (!permissions_.has_value()) return false;
  if (!std::exchange(refreshed_, true))
    LogWarnings();  // Open() is not on the Loop, so it cannot log
  if (!parsing() && Now().Reached(read_at_)) Read();
  if (!parsing() || parser_->Step(kRulesPerTurn)) return false;
  absl::StatusOr<Permissions> parsed = std::move(*parser_).Finish();
  parser_.reset();
  if (!parsed.ok()) {
    KeepEarlierRules(parsed.status());
    return false;
  }
  permissions_ = *std::move(parsed);
  not_in_force_.clear();
  Log(LogLevel::kInfo,
      absl::StrCat("permissions: ", path(), " has changed, and its rules are in force"),
      {{"event", "rules_loaded"}, {"path", path()}});
  LogWarnings();
  return true;
}

void RuleFile::Read() {
  read_at_ = Now() + kReadInterval;
  absl::StatusOr<std::string> content = ReadRegularFile(path());
  if (!content.ok()) {
    content_.clear();
    return KeepEarlierRules(content.status());
  }
  if (*content == content_) return;
  content_ = *std::move(content);
  parser_.emplace(content_);
}

void RuleFile::KeepEarlierRules(const absl::Status& why) {
  std::string line = About(absl::StrCat(why.message(), "; the earlier rules stay in force"));
  if (line != not_in_force_)
    Log(LogLevel::kWarning, line, {{"event", "rules_refused"}, {"path", path()}});
  not_in_force_ = std::move(line);
}

void RuleFile::LogWarnings() const {
  for (const std::string& warning : permissions_->warnings())
    Log(LogLevel::kWarning, About(warning), {{"event", "rules_doubtful"}, {"path", path()}});
  if (const std::size_t more = permissions_->warning_count() - permissions_->warnings().size()) {
    Log(LogLevel::kWarning, About(absl::StrCat(more, " more lines are read literally")),
        {{"event", "rules_doubtful"}, {"path", path()}});
  }
}

std::string RuleFile::Trouble() const {
  if (!not_in_force_.empty() || !permissions_.has_value()) return not_in_force_;
  const std::vector<std::string>& warnings = permissions_->warnings();
  if (warnings.empty()) return "";
  const std::size_t shown = std::min(warnings.size(), kWarningsInStatus);
  std::string trouble = About(absl::StrJoin(warnings.data(), warnings.data() + shown, "; "));
  if (const std::size_t more = permissions_->warning_count() - shown) {
    absl::StrAppend(&trouble, "; see the log for ", more, " more");
  }
  return trouble;
}

}  // namespace tenure::member
