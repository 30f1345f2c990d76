// Whether this build has a sanitizer. A sanitizer adds shadow memory, and uses its own heap.
#ifndef TENURE_TESTS_SUPPORT_SANITIZED_H_
#define TENURE_TESTS_SUPPORT_SANITIZED_H_

#include "tenure/testing/namespace.h"

#if defined(__SANITIZE_THREAD__)
#define TENURE_TEST_THREAD_SANITIZED 1
#endif
#if defined(__SANITIZE_ADDRESS__) || defined(TENURE_TEST_THREAD_SANITIZED)
#define TENURE_TEST_SANITIZED 1
#endif

namespace tenure::for_testing {

#ifdef TENURE_TEST_SANITIZED
inline constexpr bool kSanitized = true;
#else
inline constexpr bool kSanitized = false;
#endif

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_SUPPORT_SANITIZED_H_
