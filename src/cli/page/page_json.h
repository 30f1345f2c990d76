// The JSON that the status page reads. It differs from the program's `--json` in two ways:
// - It has only the fields that the page shows, so no stored outcome and no fingerprint.
// - Its strings keep every byte, so the page can ask for any name that it was given. A backslash is
//   written as `\\`. The bytes of invalid UTF-8, of control characters and of characters that are
//   invisible or reorder text are written as `\xNN`.
#ifndef CLI_PAGE_PAGE_JSON_H_
#define CLI_PAGE_PAGE_JSON_H_

#include <string>

#include "absl/strings/string_view.h"
#include "tenure/reply.h"

namespace tenure::cli::page {

// `result` must answer one of the page's reads.
std::string ResultJson(const ReplyResult& result);
std::string ErrorJson(absl::string_view message);

}  // namespace tenure::cli::page

#endif  // CLI_PAGE_PAGE_JSON_H_
