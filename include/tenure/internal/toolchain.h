// SPDX-License-Identifier: Apache-2.0
// Refuses a compiler or a standard library that is too old for the C++ API. Each of its headers
// includes this one before Abseil's.
#ifndef TENURE_INTERNAL_TOOLCHAIN_H_
#define TENURE_INTERNAL_TOOLCHAIN_H_

#if __has_include(<version>)
#include <version>
#endif

// Programs share std::stop_token with the library, and its locking differs between versions of
// libstdc++. Such a mix would link, and then hang.
// clang-format off
#if _GLIBCXX_RELEASE < 16 || (defined(__clang__) && __clang_major__ < 22)
#error "Tenure needs GCC 16, or Clang 22 with the standard library of GCC 16 (--gcc-install-dir). With another compiler, use tenure/c.h or tenure/cxx17.h"
#elif __cplusplus < 202002L
#error "Tenure's headers need C++20: compile with -std=c++20, or include tenure/cxx17.h instead"
#endif
// clang-format on

// Debian 12's Abseil includes <ciso646> here, which has a #warning.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wcpp"
#include "absl/base/config.h"
#pragma GCC diagnostic pop

#endif  // TENURE_INTERNAL_TOOLCHAIN_H_
