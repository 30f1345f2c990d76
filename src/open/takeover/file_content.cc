#include "open/takeover/file_content.h"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "base/require.h"

namespace tenure::takeover {
namespace {

constexpr char kMagic[] = "tenure-sessions";
constexpr char kLayout[] = "1";

std::string Padded(std::string line, std::size_t bytes) {
  Require(line.size() < bytes, "a line of the session file fits its place");
  line.resize(bytes - 1, ' ');
  return line + '\n';
}

std::vector<absl::string_view> WordsOf(absl::string_view line) {
  return absl::StrSplit(line, absl::ByAnyChar(" \n"), absl::SkipEmpty());
}

SessionRecord DecodeSlot(absl::string_view line) {
  const std::vector<absl::string_view> words = WordsOf(line);
  SessionRecord record;
  const bool known = words.size() == 3 && absl::SimpleAtoi(words[0], &record.session) &&
                     absl::SimpleAtoi(words[1], &record.key.high) &&
                     absl::SimpleAtoi(words[2], &record.key.low);
  return known ? record : SessionRecord();
}

}  // namespace

std::string EncodeHeader(const FilePlace& place, const ProcessId& writer) {
  return Padded(absl::StrFormat("%s %s %s %d %d %d %d", kMagic, kLayout, place.boot_id,
                                place.device, place.inode, writer.pid, writer.start_ticks),
                kHeaderBytes);
}

std::string EncodeSlot(const SessionRecord& record) {
  return Padded(absl::StrFormat("%d %d %d", record.session, record.key.high, record.key.low),
                kSlotBytes);
}

std::optional<FileContent> DecodeContent(absl::string_view bytes) {
  if (bytes.size() < kHeaderBytes || bytes[kHeaderBytes - 1] != '\n') return std::nullopt;
  const std::vector<absl::string_view> words = WordsOf(bytes.substr(0, kHeaderBytes));
  if (words.size() != 7 || words[0] != kMagic || words[1] != kLayout) return std::nullopt;
  FileContent content;
  content.place.boot_id = std::string(words[2]);
  if (!absl::SimpleAtoi(words[3], &content.place.device) ||
      !absl::SimpleAtoi(words[4], &content.place.inode) ||
      !absl::SimpleAtoi(words[5], &content.writer.pid) ||
      !absl::SimpleAtoi(words[6], &content.writer.start_ticks))
    return std::nullopt;
  bytes.remove_prefix(kHeaderBytes);
  for (; bytes.size() >= kSlotBytes && content.slots.size() < kSlotsMax;
       bytes.remove_prefix(kSlotBytes))
    content.slots.push_back(DecodeSlot(bytes.substr(0, kSlotBytes)));
  return content;
}

// A power failure can leave zeros in place of the header.
bool MayOverwrite(absl::string_view bytes) {
  const auto has_only = [](absl::string_view text, absl::string_view allowed) {
    return text.find_first_not_of(absl::StrCat(allowed, std::string(1, '\0'))) ==
           absl::string_view::npos;
  };
  return absl::StartsWith(bytes, kMagic) ||
         (has_only(bytes.substr(0, kHeaderBytes), " \n") && has_only(bytes, " \n0123456789"));
}

}  // namespace tenure::takeover
