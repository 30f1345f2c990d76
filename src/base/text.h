// Helpers for UTF-8 and JSON strings.
#ifndef TENURE_BASE_TEXT_H_
#define TENURE_BASE_TEXT_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace tenure {

// The length in bytes of the first UTF-8 character of `text` (RFC 3629, 4). 0 if that character is
// invalid or `text` is empty.
std::size_t CharacterBytes(absl::string_view text);

bool IsUtf8(absl::string_view text);

// Removes UTF-8's byte-order mark from the content of a file, and turns all line ends into line
// feeds. It checks nothing, so that a parser can name the line that is not UTF-8.
std::string NormalizeText(absl::string_view file);

// The content of a file without UTF-8's byte-order mark. kInvalidArgument if it is not UTF-8, or
// has NUL bytes. The message continues a sentence that begins with the file's name.
absl::StatusOr<absl::string_view> TextOfFile(absl::string_view file);

// Shortens a user's text for a message. Control characters are escaped as in JSON.
std::string Shown(absl::string_view text);

// Returns `text` as a quoted JSON string. Invalid UTF-8 becomes U+FFFD.
std::string JsonString(absl::string_view text);

}  // namespace tenure

#endif  // TENURE_BASE_TEXT_H_
