// Loads a member's permission rules from its rule file, and reloads them when the file changes.
// Only Open() may block. Every other call does a bounded amount of work.
#ifndef TENURE_MEMBER_ACCESS_RULE_FILE_H_
#define TENURE_MEMBER_ACCESS_RULE_FILE_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "member/access/permissions.h"
#include "member/member_view.h"

namespace tenure::member {

// The content of a rule file. Blocks if it is a pipe. kInvalidArgument if the file is unreadable,
// empty or huge.
absl::StatusOr<std::string> ReadRulesAtStart(const std::string& path);

// Call Open() first, on any thread. Call all other methods only on the Loop's thread.
class RuleFile : private ReadingPart {
 public:
  explicit RuleFile(const MemberView* host) : ReadingPart(host) {}

  // Reads the whole file MemberOptions::permissions, if any. The file may be a pipe, so this may
  // block. kInvalidArgument describes an error in the file.
  absl::Status Open();
  // Call once a turn. Reads the file at most once a second, and parses a changed file over several
  // turns. An invalid file leaves the rules unchanged. Returns true if new rules took effect.
  bool Refresh();
  // Whether Refresh() has more to parse, and should be called again soon.
  bool parsing() const { return parser_.has_value(); }

  // Null if there is no rule file. Then every request is allowed.
  const Permissions* permissions() const { return permissions_ ? &*permissions_ : nullptr; }
  // A message for the status: why the file's current content is not in force, or else its first
  // warnings. Empty if all is well.
  std::string Trouble() const;

 private:
  const std::string& path() const { return host_.options().permissions; }
  std::string About(absl::string_view what) const;
  void Read();
  void KeepEarlierRules(const absl::Status& why);
  void LogWarnings() const;

  std::optional<Permissions> permissions_;
  std::string content_;  // the file's bytes as last read, to detect a change; empty after an error
  std::optional<Permissions::Parser> parser_;
  // Why the file's current content was rejected, so that the earlier rules still apply. Empty if
  // `permissions_` match the file.
  std::string not_in_force_;
  Instant read_at_;
  bool refreshed_ = false;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_RULE_FILE_H_
