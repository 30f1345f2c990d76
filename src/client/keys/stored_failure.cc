#include "tenure/internal/stored_failure.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace tenure::client_internal {
namespace {

// ToBlanks() encodes bytes as these whitespace characters. Each stands for two bits, the most
// significant first.
constexpr absl::string_view kBlankDigits = "\t\n\v\f";
constexpr std::size_t kBlanksPerByte = 4;

std::string ToBlanks(absl::string_view bytes) {
  std::string blanks;
  for (const char byte : bytes) {
    for (const int shift : {6, 4, 2, 0}) {
      blanks += kBlankDigits[(static_cast<unsigned char>(byte) >> shift) & 3];
    }
  }
  return blanks;
}

// Decodes the output of ToBlanks(). Returns an empty string for any other input.
std::string FromBlanks(absl::string_view blanks) {
  if (blanks.size() % kBlanksPerByte != 0) return "";
  std::string bytes(blanks.size() / kBlanksPerByte, '\0');
  for (std::size_t i = 0; i < blanks.size(); ++i) {
    const std::size_t digit = kBlankDigits.find(blanks[i]);
    if (digit == absl::string_view::npos) return "";
    char& byte = bytes[i / kBlanksPerByte];
    byte = static_cast<char>(static_cast<unsigned char>(byte) * kBlankDigits.size() + digit);
  }
  return bytes;
}

}  // namespace

std::string EncodeFailure(const absl::Status& failure) {
  const std::string code = absl::StrCat(static_cast<int>(failure.code()));
  std::string payload(failure.GetPayload(kStoredPayloadUrl).value_or(absl::Cord()));
  const std::size_t size =
      code.size() + kBlanksPerByte * payload.size() + 1 + failure.message().size();
  if (size > kOutcomeBytesMax) payload.clear();
  return absl::StrCat(code, ToBlanks(payload), " ", failure.message());
}

absl::Status DecodeFailure(absl::string_view stored) {
  const std::size_t space = stored.find(' ');
  const absl::string_view head = stored.substr(0, space);
  int code = 0;
  if (space == absl::string_view::npos || !absl::SimpleAtoi(head, &code) || code <= 0 ||
      code > static_cast<int>(absl::StatusCode::kUnauthenticated)) {
    return absl::UnknownError(stored);
  }
  absl::Status failure(static_cast<absl::StatusCode>(code), stored.substr(space + 1));
  const std::string payload =
      FromBlanks(head.substr(std::min(head.find_first_of(kBlankDigits), head.size())));
  if (!payload.empty()) failure.SetPayload(kStoredPayloadUrl, absl::Cord(payload));
  return failure;
}

}  // namespace tenure::client_internal
