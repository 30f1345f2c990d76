// Ends a test that lacks a program or a privilege.
#ifndef TENURE_TESTS_SUPPORT_MISSING_H_
#define TENURE_TESTS_SUPPORT_MISSING_H_

#include <cstdlib>

#include "gtest/gtest.h"

// Skips the test. If the variable CI is set, the test fails instead.
#define SKIP_OUTSIDE_CI(why)                           \
  do {                                                 \
    if (std::getenv("CI") != nullptr) FAIL() << (why); \
    GTEST_SKIP() << (why);                             \
  } while (false)

#endif  // TENURE_TESTS_SUPPORT_MISSING_H_
