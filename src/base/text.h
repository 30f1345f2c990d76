// Helpers for UTF-8, UTF-16 and JSON strings.
#ifndef TENURE_BASE_TEXT_H_
#define TENURE_BASE_TEXT_H_

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"

namespace tenure {

// The length in bytes of the first UTF-8 character of `text` (RFC 3629, 4). 0 if that character is
// invalid or `text` is empty.
std::size_t CharacterBytes(absl::string_view text);

// Converts UTF-16 without a byte-order mark to UTF-8. Invalid sequences become U+FFFD.
std::string FromUtf16(absl::string_view bytes, bool big_endian);

// Converts a file that an editor saved to UTF-8 without a byte-order mark, and all its line ends to
// line feeds. Takes the file as UTF-16 if it has that byte-order mark.
std::string NormalizeText(absl::string_view file);

// Shortens a user's text for a message. Control characters are escaped as in JSON.
std::string Shown(absl::string_view text);

// Returns `text` as a quoted JSON string. Invalid UTF-8 becomes U+FFFD.
std::string JsonString(absl::string_view text);

}  // namespace tenure

#endif  // TENURE_BASE_TEXT_H_
