// A coordinator on `memory:`, and helpers for the C interface's results.
#ifndef TENURE_TESTS_C_FIXTURE_H_
#define TENURE_TESTS_C_FIXTURE_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>

#include "c/coordinator.h"
#include "tenure/c.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::c {

using ::testing::HasSubstr;

inline std::string TextOf(tenure_slice slice) { return {slice.data, slice.size}; }

class CTest : public ::testing::Test {
 public:
  CTest() { EXPECT_EQ(tenure_open(tenure_text("memory:"), nullptr, &c_, nullptr), TENURE_OK); }
  ~CTest() override {
    tenure_coordinator_free(c_);
    tenure_error_free(error_);
  }

  // The last argument of a call. Afterwards, message() is that of its error.
  tenure_error** error() {
    tenure_error_free(std::exchange(error_, nullptr));
    return &error_;
  }
  std::string message() const { return TextOf(tenure_error_message(error_)); }

  tenure_guard* Lock(const char* name) {
    tenure_guard* guard = nullptr;
    EXPECT_EQ(tenure_lock(c_, tenure_text(name), nullptr, &guard, error()), TENURE_OK) << message();
    return guard;
  }
  void Break(const char* name, const tenure_guard* guard) {
    ASSERT_OK(c_->coordinator.BreakLock(name, tenure_guard_token(guard), "it is stuck"));
  }
  bool IsFree(const char* name) { return c_->coordinator.mutex(name).TryLock().status().ok(); }
  // The code of a call, once it is done.
  tenure_code Await(const tenure_call* call) {
    EXPECT_TRUE(tenure_signal_wait(tenure_call_done(call), kPatienceMs));
    return tenure_call_check(call, error());
  }

  tenure_coordinator* c_ = nullptr;
  tenure_error* error_ = nullptr;
};

}  // namespace tenure::c

#endif  // TENURE_TESTS_C_FIXTURE_H_
