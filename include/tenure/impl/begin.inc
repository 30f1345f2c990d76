// Each part includes this before its sources, and end.inc after them.
#include "tenure/internal/toolchain.h"
#if __cplusplus < 202302L
#error "Tenure's sources need C++23: compile this file with -std=c++23"
#endif
#ifndef __cpp_exceptions
#error "Tenure catches the exceptions of your callbacks: compile this file with -fexceptions"
#endif
#if __FINITE_MATH_ONLY__
#error "Tenure checks its options for NaN: compile this file with -fno-fast-math"
#endif
#if !__has_include("base/base_sources.inc")
#error "Tenure's sources are not found: add its folder src to the include path, as in -iquote tenure/src"
#endif

#pragma GCC diagnostic push
// Designated initialisers leave the other fields at their defaults.
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"
// Newer versions of gRPC and Abseil deprecate functions that older ones require.
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
#ifndef __clang__
// GCC takes each included source for a header.
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif
