// Keeps a lasting problem from flooding a log.
#ifndef TENURE_BASE_LOG_REPEAT_FILTER_H_
#define TENURE_BASE_LOG_REPEAT_FILTER_H_

#include <cstddef>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure {

// Admits each message once a minute, and ten messages at most. Messages that differ only in their
// digits are the same. Not thread-safe.
class RepeatFilter {
 public:
  static std::string Essence(std::string message) {
    std::erase_if(message, absl::ascii_isdigit);
    return message;
  }

  bool Admit(std::string message, Instant now) {
    if (seen_.empty() || now.Reached(until_)) {
      seen_.clear();
      until_ = now + absl::Minutes(1);
    }
    return seen_.size() < kMessagesMax && seen_.insert(Essence(std::move(message))).second;
  }

 private:
  static constexpr std::size_t kMessagesMax = 10;

  std::set<std::string> seen_;
  Instant until_;
};

}  // namespace tenure

#endif  // TENURE_BASE_LOG_REPEAT_FILTER_H_
