// The implementation of the state machine, the Loop, the settings and the backend memory:. Every
// program needs this part. Link Abseil and libcrypto.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_BASE_H_
#define TENURE_IMPL_BASE_H_

#include "tenure/impl/begin.inc"
// The layers:
#include "backends/engine_backend_sources.inc"
#include "backends/local_sources.inc"
#include "base/base_sources.inc"
#include "config/config_sources.inc"
#include "loop/loop_sources.inc"
#include "machine/machine_sources.inc"
#include "protocol/protocol_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_BASE_H_
