#include "transport/tls/bearer_token.h"

#include <sys/stat.h>

#include <cstddef>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/loopback.h"
#include "base/read_file.h"
#include "base/sha256.h"
#include "base/text.h"

namespace tenure::net {
namespace {

// The size limit of a token's file. A longer file is rejected, because it is probably the wrong
// file.
constexpr std::size_t kMaxBytes = 4096;

}  // namespace

absl::StatusOr<std::string> BearerTokenFor(const std::string& address, const std::string& file,
                                           bool tls) {
  if (file.empty()) return "";
  if (!tls && !IsLoopback(address)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "bearer_token_file: others could read the token on its way to ", address, ": give tls_ca"));
  }
  if (struct stat facts = {}; stat(file.c_str(), &facts) == 0 && S_ISFIFO(facts.st_mode)) {
    return absl::InvalidArgumentError(
        absl::StrCat("bearer_token_file: '", file,
                     "' is a pipe, but each connection reads the token anew: give a regular file"));
  }
  const absl::StatusOr<std::string> bytes = ReadFile(file, kMaxBytes, /*wait=*/false);
  const std::string content = bytes.value_or("");
  const absl::StatusOr<absl::string_view> text = TextOfFile(content);
  if (!text.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("bearer_token_file: '", file, "' ", text.status().message()));
  }
  // Editors and environment variables add or drop a final newline, which must not change the token.
  std::string token(absl::StripTrailingAsciiWhitespace(*text));
  if (!token.empty()) return token;
  return absl::InvalidArgumentError(absl::StrCat("bearer_token_file: '", file,
                                                 absl::IsOutOfRange(bytes.status())
                                                     ? "' is too long for a token"
                                                     : "' cannot be read, or is empty"));
}

std::string DigestOf(absl::string_view token) { return HexSha256Of(token); }

}  // namespace tenure::net
