// Lets a warning be logged only once.
#ifndef TENURE_BASE_LOG_SEEN_LITERALS_H_
#define TENURE_BASE_LOG_SEEN_LITERALS_H_

#include <array>
#include <atomic>

#include "absl/strings/string_view.h"

namespace tenure {

// A small set of string literals. Thread-safe without a lock, so a forked child can use it.
class SeenLiterals {
 public:
  // False if `literal` is in the set already. A full set keeps no further literal.
  bool Add(const char* literal) {
    for (std::atomic<const char*>& slot : slots_) {
      const char* seen = nullptr;
      if (slot.compare_exchange_strong(seen, literal)) return true;
      if (absl::string_view(seen) == literal) return false;
    }
    return true;
  }

 private:
  std::array<std::atomic<const char*>, 16> slots_ = {};
};

}  // namespace tenure

#endif  // TENURE_BASE_LOG_SEEN_LITERALS_H_
