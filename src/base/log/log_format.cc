#include "base/log/log_format.h"

#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "base/escape.h"
#include "base/text.h"

namespace tenure {
namespace {

// The journal splits a line after 48 KiB (LineMax in journald.conf(5)), and the rest would look
// like a line of its own. An escape has at most six bytes for one, so a line of text stays shorter.
constexpr std::size_t kLoggedBytesMax = 8000;

std::string CutForLog(absl::string_view text) {
  return absl::StrCat(text.substr(0, kLoggedBytesMax), text.size() > kLoggedBytesMax ? "..." : "");
}

}  // namespace

absl::TimeZone LocalZone() {
  static const absl::TimeZone zone = absl::LocalTimeZone();
  return zone;
}

std::string FormatLogLine(LogFormat format, absl::Time time, absl::TimeZone zone,
                          const LogRecord& record) {
  const std::string when = absl::FormatTime("%Y-%m-%dT%H:%M:%E3S%Ez", time, zone);  // RFC 3339
  const char* const level = kLogLevelNames[std::to_underlying(record.level)];
  const std::string message = CutForLog(record.message);
  if (format == LogFormat::kText)
    return WithControlsEscaped(absl::StrCat(when, " ", level, " ", record.member, ": ", message));
  std::string json = absl::StrCat(R"({"time":")", when, R"(","level":")", level, R"(","member":)",
                                  JsonString(record.member), R"(,"message":)", JsonString(message));
  for (const LogRecord::Field& field : record.fields)
    absl::StrAppend(&json, ",", JsonString(field.key), ":", JsonString(CutForLog(field.value)));
  return WithControlsEscaped(json + "}");
}

std::string FormatLogLineNow(LogFormat format, const LogRecord& record) {
  const absl::Time now = absl::Now();  // wall-clock: for the people who read the log
  return FormatLogLine(format, now, LocalZone(), record);
}

LogRecord RecordOfDroppedLines(std::string member, std::uint64_t lines) {
  return {
      LogLevel::kWarning,
      std::move(member),
      absl::StrCat("dropped ", lines, " lines here, because standard error was not read in time"),
      {{"event", "lines_dropped"}, {"count", absl::StrCat(lines)}}};
}

}  // namespace tenure
