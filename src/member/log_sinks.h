// Passes a line to the two log sinks of MemberOptions. docs/reference/logs.md lists the events and
// their fields.
#ifndef TENURE_MEMBER_LOG_SINKS_H_
#define TENURE_MEMBER_LOG_SINKS_H_

#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "base/log/log_format.h"
#include "tenure/member_options.h"

namespace tenure::member {

inline void LogToSinks(MemberOptions& options, const LogRecord& record) {
  if (options.log && record.level != LogLevel::kDebug)
    options.log(WithControlsEscaped(absl::StrCat(record.member, ": ", record.message)));
  if (options.log_record) options.log_record(record);
}

}  // namespace tenure::member

#endif  // TENURE_MEMBER_LOG_SINKS_H_
