// Whether this build has a sanitizer. A sanitizer adds shadow memory, and uses its own heap.
#ifndef TENURE_TESTS_SUPPORT_SANITIZED_H_
#define TENURE_TESTS_SUPPORT_SANITIZED_H_

#include "tenure/testing/namespace.h"

// GCC defines a macro for each sanitizer. Clang 14 only has __has_feature.
#if defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define TENURE_TEST_THREAD_SANITIZED 1
#endif
#if __has_feature(address_sanitizer)
#define TENURE_TEST_SANITIZED 1
#endif
#endif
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
