#include "base/text.h"

#include <cstdint>

#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"

namespace tenure {
namespace {

constexpr std::uint32_t kReplacement = 0xfffd;

void AppendUtf8(std::uint32_t character, std::string* out) {
  const auto more = [&](int shift) {
    out->push_back(static_cast<char>(0x80 | ((character >> shift) & 0x3f)));
  };
  if (character < 0x80) {
    out->push_back(static_cast<char>(character));
  } else if (character < 0x800) {
    out->push_back(static_cast<char>(0xc0 | (character >> 6)));
    more(0);
  } else if (character < 0x10000) {
    out->push_back(static_cast<char>(0xe0 | (character >> 12)));
    more(6);
    more(0);
  } else {
    out->push_back(static_cast<char>(0xf0 | (character >> 18)));
    more(12);
    more(6);
    more(0);
  }
}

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

std::string FromUtf16(absl::string_view bytes, bool big_endian) {
  std::string out;
  const auto unit = [&](std::size_t i) -> std::uint32_t {
    if (i + 1 >= bytes.size()) return 0;
    const auto low = static_cast<unsigned char>(bytes[big_endian ? i + 1 : i]);
    const auto high = static_cast<unsigned char>(bytes[big_endian ? i : i + 1]);
    return std::uint32_t{high} << 8 | low;
  };
  for (std::size_t i = 0; i + 1 < bytes.size(); i += 2) {
    std::uint32_t character = unit(i);
    const std::uint32_t next = unit(i + 2);
    if (character >= 0xd800 && character < 0xdc00 && next >= 0xdc00 && next < 0xe000) {
      character = 0x10000 + ((character - 0xd800) << 10) + (next - 0xdc00);
      i += 2;
    } else if (character >= 0xd800 && character < 0xe000) {
      character = kReplacement;
    }
    AppendUtf8(character, &out);
  }
  if (bytes.size() % 2 != 0) AppendUtf8(kReplacement, &out);
  return out;
}

std::string NormalizeText(absl::string_view file) {
  std::string text;
  if (absl::ConsumePrefix(&file, "\xff\xfe")) {
    text = FromUtf16(file, /*big_endian=*/false);
  } else if (absl::ConsumePrefix(&file, "\xfe\xff")) {
    text = FromUtf16(file, /*big_endian=*/true);
  } else {
    absl::ConsumePrefix(&file, "\xef\xbb\xbf");
    text = std::string(file);
  }
  return absl::StrReplaceAll(text, {{"\r\n", "\n"}, {"\r", "\n"}});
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
      AppendUtf8(kReplacement, &out);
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
