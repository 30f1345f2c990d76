// The implementation of tenure/c.h, which tenure/cxx17.h also uses. It needs groups.h.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_C_H_
#define TENURE_IMPL_C_H_

#include "tenure/impl/begin.inc"
// The layers:
#include "c/c_interface_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_C_H_
