// Checks that each call completes exactly once, with a code that its header documents.
#ifndef TENURE_TESTS_STRESS_CALLS_H_
#define TENURE_TESTS_STRESS_CALLS_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "tests/stress/verdict.h"

namespace tenure::stress {

using Clock = std::chrono::steady_clock;

// A set of status codes. It always contains kOk.
class Codes {
 public:
  constexpr Codes() = default;
  constexpr Codes(std::initializer_list<absl::StatusCode> codes) {
    for (const absl::StatusCode code : codes) bits_ |= Bit(code);
  }
  constexpr Codes operator|(Codes other) const {
    other.bits_ |= bits_;
    return other;
  }
  constexpr bool Has(absl::StatusCode code) const { return (bits_ & Bit(code)) != 0; }

 private:
  static constexpr unsigned Bit(absl::StatusCode code) { return 1U << static_cast<int>(code); }

  unsigned bits_ = 1;
};

// Tracks the calls in progress. Thread-safe. This object must outlive every Span and Call.
class Calls {
 public:
  // Registers a call or other work as in progress until this object is destroyed. The watchdog
  // reports a Span that lives too long.
  class Span {
   public:
    Span(Calls& calls, std::string what);
    Span(const Span&) = delete;
    Span& operator=(const Span&) = delete;
    ~Span();

   private:
    Calls& calls_;
    std::uint64_t number_;
  };

  // A Span that reports a violation unless Answer is called exactly once before its destruction.
  // The call's callback owns it.
  class Call {
   public:
    // Successes are counted under `name`. `detail` appears in the report of a violation.
    Call(Calls& calls, std::string name, const std::string& detail, Codes documented);
    ~Call();

    void Answer(const absl::Status& status);

   private:
    Verdict& verdict_;
    const std::string name_;
    const std::string detail_;
    const Codes documented_;
    std::atomic<bool> answered_{false};
    const Span span_;
  };

  // `everywhere`: the codes that every call may return.
  Calls(Verdict& verdict, Codes everywhere) : verdict_(verdict), everywhere_(everywhere) {}

  std::size_t under_way() const;
  // If a call in progress began before `limit`, reports a violation that lists all calls.
  void CheckNoneBefore(Clock::time_point limit) const;

 private:
  struct Begun {
    std::string what;
    Clock::time_point at;
  };

  Verdict& verdict_;
  const Codes everywhere_;
  mutable std::mutex mutex_;
  std::uint64_t next_ = 0;
  std::map<std::uint64_t, Begun> under_way_;  // the oldest first
};

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_CALLS_H_
