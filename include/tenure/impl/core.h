// The two parts that every program needs. By themselves, they run on memory: only. Link Abseil and
// libcrypto. Include this header in exactly one file of your program, or give each of the two a
// file of its own, so that the compiler needs less memory (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_CORE_H_
#define TENURE_IMPL_CORE_H_

#include "tenure/impl/base.h"
#include "tenure/impl/client.h"

#endif  // TENURE_IMPL_CORE_H_
