// Replaces the C library's clock_gettime() and syscall() for the whole process, so that tests can
// shift the wall clock and simulate a suspend (clocks.h).
#include "conformance/clocks.h"

#include <dlfcn.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>

#include <atomic>
#include <cstdarg>
#include <cstdint>

namespace tenure::conformance {
namespace {

constexpr std::int64_t kSecondNs = 1'000'000'000;

std::atomic<std::int64_t> wall_off_ns{0};
std::atomic<std::int64_t> slept_ns{0};

// Returns the C library's own function `name`, and caches it in `known`. A function-local static
// with an initializer cannot be the cache: a thread that waits for its initialization calls
// syscall(), which would recurse.
template <typename Function>
Function* Original(std::atomic<Function*>& known, const char* name) {
  Function* original = known;
  if (original == nullptr) {
    original = reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
    known = original;
  }
  return original;
}

std::int64_t OffNs(clockid_t clock) {
  switch (clock) {
    case CLOCK_REALTIME:
    case CLOCK_REALTIME_COARSE:
      return wall_off_ns;
    case CLOCK_BOOTTIME:
      return slept_ns;
    default:
      return 0;
  }
}

timespec Shifted(const timespec& time, std::int64_t by_ns) {
  timespec out = {time.tv_sec + by_ns / kSecondNs, time.tv_nsec + by_ns % kSecondNs};
  if (out.tv_nsec >= kSecondNs) {
    ++out.tv_sec;
    out.tv_nsec -= kSecondNs;
  } else if (out.tv_nsec < 0) {
    --out.tv_sec;
    out.tv_nsec += kSecondNs;
  }
  return out;
}

}  // namespace

void WallClock::Set(absl::Duration off) { wall_off_ns = absl::ToInt64Nanoseconds(off); }

void SimulateSuspend(absl::Duration duration) { slept_ns += absl::ToInt64Nanoseconds(duration); }

}  // namespace tenure::conformance

extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
  static constinit std::atomic<int (*)(clockid_t, timespec*)> known = nullptr;
  const int answer = tenure::conformance::Original(known, __func__)(clock, now);
  const std::int64_t off_ns = tenure::conformance::OffNs(clock);
  if (answer == 0 && off_ns != 0) *now = tenure::conformance::Shifted(*now, off_ns);
  return answer;
}

// gRPC's threads wait on a futex until a time that they computed from the shifted wall clock. The
// kernel uses the real clock, so undo the shift in such a deadline.
extern "C" long syscall(long number, ...) noexcept {
  static constinit std::atomic<long (*)(long, ...)> known = nullptr;
  auto* const original = tenure::conformance::Original(known, __func__);
  std::va_list list;
  va_start(list, number);
  long args[6];
  for (long& arg : args) arg = va_arg(list, long);
  va_end(list);
  timespec until;
  if (number == SYS_futex && (args[1] & FUTEX_CLOCK_REALTIME) != 0 && args[3] != 0) {
    until = tenure::conformance::Shifted(*reinterpret_cast<const timespec*>(args[3]),
                                         -tenure::conformance::OffNs(CLOCK_REALTIME));
    // The kernel rejects times before the epoch. The epoch itself is equally in the past.
    if (until.tv_sec < 0) until = {};
    args[3] = reinterpret_cast<long>(&until);
  }
  return original(number, args[0], args[1], args[2], args[3], args[4], args[5]);
}
