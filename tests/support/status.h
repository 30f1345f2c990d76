// Checks of a Status or StatusOr that print the error when they fail.
#ifndef TENURE_TESTS_SUPPORT_STATUS_H_
#define TENURE_TESTS_SUPPORT_STATUS_H_

#include "absl/status/status.h"
#include "gtest/gtest.h"

namespace tenure::for_testing {

inline absl::Status StatusIn(const absl::Status& status) { return status; }
template <typename Result>
absl::Status StatusIn(const Result& result) {
  if constexpr (requires { result.error_code(); }) {  // gRPC's Status, which has the same codes
    return {static_cast<absl::StatusCode>(result.error_code()), result.error_message()};
  } else {
    return result.status();
  }
}

inline ::testing::AssertionResult IsOkStatus(const char* expression, const absl::Status& status) {
  if (status.ok()) return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << expression << " is " << status;
}
template <typename Result>
::testing::AssertionResult IsOk(const char* expression, const Result& result) {
  return IsOkStatus(expression, StatusIn(result));
}

}  // namespace tenure::for_testing

#define ASSERT_OK(result) ASSERT_PRED_FORMAT1(::tenure::for_testing::IsOk, result)
#define EXPECT_OK(result) EXPECT_PRED_FORMAT1(::tenure::for_testing::IsOk, result)

#endif  // TENURE_TESTS_SUPPORT_STATUS_H_
