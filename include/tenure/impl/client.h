// The implementation of locks, elections and idempotency keys, with Open and StartReplica. Every
// program needs this part. It needs base.h.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_CLIENT_H_
#define TENURE_IMPL_CLIENT_H_

#include "tenure/impl/begin.inc"
// The layers:
#include "client/client_sources.inc"
#include "open/all_sources.inc"
#include "open/open_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_CLIENT_H_
