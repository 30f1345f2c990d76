#include "base/text.h"

#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"

namespace tenure {
namespace {

constexpr absl::string_view kByteOrderMark = "\ufeff";

}  // namespace

std::size_t CharacterBytes(absl::string_view text) {
  const auto at = [text](std::size_t i) -> unsigned {
    return i < text.size() ? static_cast<unsigned char>(text[i]) : 0;
  };
  const unsigned first = at(0);
  if (first < 0x80) return text.empty() ? 0 : 1;
  if (first < 0xc2 || first > 0xf4) return 0;
  // The second byte's range excludes overlong forms, surrogates and values above U+10FFFF.
  const unsigned least = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
  const unsigned most = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
  if (at(1) < least || at(1) > most) return 0;
  const std::size_t size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  for (std::size_t i = 2; i < size; ++i) {
    if ((at(i) & 0xc0) != 0x80) return 0;
  }
  return size;
}

bool IsUtf8(absl::string_view text) {
  while (const std::size_t bytes = CharacterBytes(text)) text.remove_prefix(bytes);
  return text.empty();
}

std::string NormalizeText(absl::string_view file) {
  return absl::StrReplaceAll(absl::StripPrefix(file, kByteOrderMark),
                             {{"\r\n", "\n"}, {"\r", "\n"}});
}

absl::StatusOr<absl::string_view> TextOfFile(absl::string_view file) {
  if (IsUtf8(file) && !absl::StrContains(file, '\0'))
    return absl::StripPrefix(file, kByteOrderMark);
  return absl::InvalidArgumentError("is not text in UTF-8: save the file as UTF-8");
}

std::string Shown(absl::string_view text) {
  constexpr std::size_t kBytesMax = 100;
  const std::string json = JsonString(text.substr(0, kBytesMax));
  return json.substr(1, json.size() - 2) + (text.size() > kBytesMax ? "..." : "");
}

std::string JsonString(absl::string_view text) {
  std::string out = "\"";
  while (!text.empty()) {
    const std::size_t size = CharacterBytes(text);
    const char first = text.front();
    if (size == 0) {
      out += "\ufffd";
    } else if (first == '"' || first == '\\') {
      out.push_back('\\');
      out.push_back(first);
    } else if (size == 1 && (static_cast<unsigned char>(first) < 0x20 || first == 0x7f)) {
      absl::StrAppendFormat(&out, "\\u%04x", first);
    } else {
      out.append(text.data(), size);
    }
    text.remove_prefix(size == 0 ? 1 : size);
  }
  out.push_back('"');
  return out;
}

}  // namespace tenure
