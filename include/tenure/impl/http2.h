// The implementation of the transport on nghttp2. It needs cluster.h. Link libnghttp2.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_HTTP2_H_
#define TENURE_IMPL_HTTP2_H_

#ifndef TENURE_WITH_HTTP2
#error "Compile all of Tenure's parts with -DTENURE_WITH_HTTP2, so that client.h uses this one"
#endif

#include "tenure/impl/begin.inc"
// The layers:
#include "backends/http2/remote_http2_sources.inc"
#include "transport/http2/transport_http2_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_HTTP2_H_
