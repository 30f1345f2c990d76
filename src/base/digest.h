// A hash of several strings. For example, members compare it to detect that their settings differ.
#ifndef TENURE_BASE_DIGEST_H_
#define TENURE_BASE_DIGEST_H_

#include <cstdint>

#include "absl/strings/string_view.h"

namespace tenure {

// FNV-1a. Not for security.
class Digest {
 public:
  void Add(absl::string_view text) {
    for (const char c : text) value_ = (value_ ^ static_cast<unsigned char>(c)) * kPrime;
    value_ = (value_ ^ 0xff) * kPrime;
  }
  std::uint64_t value() const { return value_; }

 private:
  static constexpr std::uint64_t kPrime = 0x100000001b3;
  std::uint64_t value_ = 0xcbf29ce484222325;
};

}  // namespace tenure

#endif  // TENURE_BASE_DIGEST_H_
