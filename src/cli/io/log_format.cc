#include "cli/io/log_format.h"

#include <cstddef>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/string_view.h"
#include "base/text.h"
#include "cli/io/escape.h"

namespace tenure::cli {
namespace {

// The journal splits a line after 48 KiB (LineMax in journald.conf(5)), and the rest would look
// like a line of its own. An escape has at most six bytes for one, so a line of text stays shorter.
constexpr std::size_t kLoggedBytesMax = 8000;

std::string CutForLog(absl::string_view text) {
  return absl::StrCat(text.substr(0, kLoggedBytesMax), text.size() > kLoggedBytesMax ? "..." : "");
}

// The C0 and C1 controls, the separators of lines and paragraphs (U+2028, U+2029), and the
// characters that reverse the direction of the text that follows.
bool ControlsDisplay(std::uint32_t code) {
  return code < 0x20 || (code >= 0x7f && code <= 0x9f) || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

// JSON stays valid: it has no invalid bytes, and such characters only inside strings.
std::string WithControlsEscaped(absl::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const std::size_t size = CharacterBytes(text);
    if (size == 0) {
      absl::StrAppendFormat(&out, "\\x%02x", static_cast<unsigned char>(text.front()));
    } else if (const std::uint32_t code = CodePointOf(text.substr(0, size));
               ControlsDisplay(code)) {
      absl::StrAppendFormat(&out, "\\u%04x", code);
    } else {
      out.append(text.data(), size);
    }
    text.remove_prefix(size == 0 ? 1 : size);
  }
  return out;
}

}  // namespace

std::string FormatLogLine(LogFormat format, absl::Time time, absl::TimeZone zone,
                          const LogRecord& record) {
  const std::string when = absl::FormatTime("%Y-%m-%dT%H:%M:%E3S%Ez", time, zone);  // RFC 3339
  const char* const level = kLogLevelNames[static_cast<std::size_t>(record.level)];
  const std::string message = CutForLog(record.message);
  if (format == LogFormat::kText)
    return WithControlsEscaped(absl::StrCat(when, " ", level, " ", record.member, ": ", message));
  std::string json = absl::StrCat(R"({"time":")", when, R"(","level":")", level, R"(","member":)",
                                  JsonString(record.member), R"(,"message":)", JsonString(message));
  for (const LogRecord::Field& field : record.fields)
    absl::StrAppend(&json, ",", JsonString(field.key), ":", JsonString(CutForLog(field.value)));
  return WithControlsEscaped(json + "}");
}

}  // namespace tenure::cli
