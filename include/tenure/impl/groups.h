// The implementation of work groups. It needs client.h.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_GROUPS_H_
#define TENURE_IMPL_GROUPS_H_

#include "tenure/impl/begin.inc"
// The layers:
#include "groups/groups_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_GROUPS_H_
