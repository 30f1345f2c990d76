// Keeps a member's permissions equal to its rule file. After the start, each call does a bounded
// amount of work and waits for no other process.
#ifndef TENURE_MEMBER_ACCESS_RULE_FILE_H_
#define TENURE_MEMBER_ACCESS_RULE_FILE_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "member/access/permissions.h"
#include "member/host.h"

namespace tenure::member {

// On the Loop only, after Open().
class RuleFile : private Part {
 public:
  explicit RuleFile(Host* host) : Part(host) {}

  // Reads all of the file MemberOptions::permissions, if any. It may be a pipe, so this may block.
  // kInvalidArgument says what is wrong in it.
  absl::Status Open();
  // Once a turn. Reads the file at most once a second, and parses a changed one over several
  // turns. A file with a mistake changes nothing. True if other rules are in force now.
  bool LookAgain();
  // Whether LookAgain() has more to parse, and should be called again soon.
  bool parsing() const { return parser_.has_value(); }

  // Null: there is no file, and everybody may do everything.
  const Permissions* permissions() const { return permissions_ ? &*permissions_ : nullptr; }
  // For the status: why the file is not in force, and its first doubtful lines. Empty: all is well.
  std::string Trouble() const;

 private:
  const std::string& path() const { return host_.options().permissions; }
  std::string About(absl::string_view what) const;
  void Read();
  void KeepEarlierRules(const absl::Status& why);
  void LogDoubts() const;

  std::optional<Permissions> permissions_;
  std::string content_;  // when the file was last read; empty: it could not be
  std::optional<Permissions::Parser> parser_;
  std::string not_in_force_;  // why; empty: `permissions_` are those of the file
  Instant look_at_;
  bool looked_ = false;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_RULE_FILE_H_
