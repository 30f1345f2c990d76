// Shows text that a client chose, and that can have any bytes.
#ifndef TENURE_BASE_ESCAPE_H_
#define TENURE_BASE_ESCAPE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>

#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/string_view.h"
#include "base/text.h"

namespace tenure {

// `character` is one valid UTF-8 character.
inline std::uint32_t CodePointOf(absl::string_view character) {
  std::uint32_t code = static_cast<unsigned char>(character.front());
  if (character.size() > 1) code &= 0x7fU >> character.size();
  for (const char more : character.substr(1))
    code = code << 6 | (static_cast<unsigned char>(more) & 0x3fU);
  return code;
}

// False for controls, line separators, bidirectional controls
// (https://www.unicode.org/reports/tr9/, 2), and characters without a width.
inline bool IsPrintable(std::uint32_t code) {
  static constexpr std::pair<std::uint32_t, std::uint32_t> kUnprintable[] = {
      {0x0, 0x1f},      {0x7f, 0x9f},     {0xad, 0xad},     {0x61c, 0x61c},   {0x200b, 0x200f},
      {0x2028, 0x202e}, {0x2060, 0x206f}, {0xfeff, 0xfeff}, {0xfff9, 0xfffb}, {0xe0000, 0xe007f}};
  return std::ranges::none_of(kUnprintable, [code](const auto& range) {
    return code >= range.first && code <= range.second;
  });
}

// U+200C and U+200D shape the Arabic and Indic scripts, and join emoji. Elsewhere they would only
// hide a difference.
inline bool JoinsLetters(std::uint32_t code, std::uint32_t before, absl::string_view after) {
  const bool in_script = before >= 0x600 && before <= 0xdff;
  const bool in_emoji =
      (before >= 0x2600 && before <= 0x27bf) || before == 0xfe0f || (before >> 12) == 0x1f;
  const bool goes_on = !after.empty() && static_cast<unsigned char>(after.front()) >= 0x80;
  return goes_on && ((code == 0x200c && in_script) || (code == 0x200d && (in_script || in_emoji)));
}

// Returns printable UTF-8. The bytes of invalid UTF-8 and of characters that are not printable
// become `\xNN`. A backslash stays, so a message may already contain escaped text.
inline std::string Printable(absl::string_view bytes) {
  std::string text;
  std::uint32_t before = 0;
  while (!bytes.empty()) {
    const std::size_t size = CharacterBytes(bytes);
    const absl::string_view character = bytes.substr(0, std::max<std::size_t>(size, 1));
    const std::uint32_t code = size == 0 ? 0 : CodePointOf(character);
    if (IsPrintable(code) || JoinsLetters(code, before, bytes.substr(size))) {
      text.append(character.data(), size);
    } else {
      for (const char byte : character)
        absl::StrAppendFormat(&text, "\\x%02x", static_cast<unsigned char>(byte));
    }
    before = code;
    bytes.remove_prefix(character.size());
  }
  return text;
}

// Like Printable, but a backslash becomes `\\`, so that every byte can be read back.
inline std::string Escaped(absl::string_view bytes) {
  return Printable(absl::StrReplaceAll(bytes, {{"\\", "\\\\"}}));
}

// The C0 and C1 controls, the separators of lines and paragraphs (U+2028, U+2029), and the
// characters that reverse the direction of the text that follows.
inline bool ControlsDisplay(std::uint32_t code) {
  return code < 0x20 || (code >= 0x7f && code <= 0x9f) || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

// Writes those characters as `\uNNNN`, and invalid bytes as `\xNN`. JSON stays valid: it has no
// invalid bytes, and such characters only inside strings.
inline std::string WithControlsEscaped(absl::string_view text) {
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

}  // namespace tenure

#endif  // TENURE_BASE_ESCAPE_H_
