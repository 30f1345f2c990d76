// Warns of the cluster's limits, in the status and in the log (docs/operate/operating.md).
#ifndef TENURE_MEMBER_REPORTS_LIMIT_WARNINGS_H_
#define TENURE_MEMBER_REPORTS_LIMIT_WARNINGS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "member/member_view.h"
#include "tenure/limits.h"

namespace tenure::member {

class LimitWarnings final : private ReadingPart {
 public:
  // `memory_bytes`: as in NodeEnvironment.
  LimitWarnings(const MemberView* host, std::uint64_t memory_bytes)
      : ReadingPart(host), memory_bytes_(memory_bytes) {}

  // The warnings that apply now, for the status.
  std::vector<Condition> Current() const;
  // Logs the warnings that are new. Cheap enough for every turn.
  void LogNew();

 private:
  // What the log has said of one limit.
  struct Logged {
    std::uint64_t limit = 0;
    bool full = false;
    Instant forget_at;
  };

  bool IsUpToDate() const;
  void LogUse(const LimitUse& use);
  // Where this member's memory or --ttl-max is too small for the limits. `name` is for the text.
  std::vector<Condition> OfThisMember(const std::string& name) const;
  // Empty if the cluster has all limits that MemberOptions::limits sets.
  std::string OfOptions() const;

  const std::uint64_t memory_bytes_;
  Instant check_at_;
  std::map<std::string, Logged> logged_;  // by the limit's name
  std::vector<Condition> own_logged_;
  bool had_keys_ = false;
  bool options_compared_ = false;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPORTS_LIMIT_WARNINGS_H_
