// What passes between C and C++: errors, bytes and durations.
#ifndef TENURE_C_BOUNDARY_H_
#define TENURE_C_BOUNDARY_H_

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tenure/c.h"

struct tenure_error {
  explicit tenure_error(const absl::Status& from) : status(from), message(from.message()) {}

  const absl::Status status;
  const std::string message;  // unlike that of `status`, it is followed by a NUL
};

struct tenure_bytes {
  std::string bytes;
};

namespace tenure::c {

// Runs the body of a C function. Turns its status, or its exception, into a code and an error.
tenure_code Run(tenure_error** error, absl::FunctionRef<absl::Status()> body) noexcept;
// Runs a user's callback. An interpreter that is exiting ends each thread that calls it, by
// pthread_exit (Python before 3.14: PyGILState_Ensure). That would abort the process at the first
// catch(...) of the library. So such a thread stops here, for good.
//
// `owner` is what CallbackOwner returns meanwhile.
void RunUsers(const void* owner, absl::FunctionRef<void()> callback);
// The owner of the innermost callback that this thread is in, or null.
const void* CallbackOwner();
// The owner of the callbacks of all signals.
inline constexpr char kSignalOwner = 0;
// The reverse of Run, for a user's callback.
absl::Status RunCallback(const void* owner,
                         absl::FunctionRef<tenure_code(tenure_error**)> callback);

inline tenure_slice SliceOf(const std::string& bytes) { return {bytes.c_str(), bytes.size()}; }
inline constexpr tenure_slice kEmptySlice = {"", 0};

inline absl::Duration DurationOf(std::int64_t duration_ms) {
  return duration_ms == TENURE_FOREVER ? absl::InfiniteDuration() : absl::Milliseconds(duration_ms);
}
inline absl::Duration HoldLimitOf(std::int64_t limit_ms) {
  return limit_ms == 0 ? absl::InfiniteDuration() : DurationOf(limit_ms);
}
// Saturates, so an infinite duration gives TENURE_FOREVER.
inline std::int64_t MillisecondsOf(absl::Duration duration) {
  return absl::ToInt64Milliseconds(duration);
}

}  // namespace tenure::c

#endif  // TENURE_C_BOUNDARY_H_
