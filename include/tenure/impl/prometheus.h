// The implementation of the sink for metrics. It needs client.h. Link prometheus-cpp-core.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_PROMETHEUS_H_
#define TENURE_IMPL_PROMETHEUS_H_

#include "tenure/impl/begin.inc"
// The layers:
#include "prometheus/metrics_prometheus_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_PROMETHEUS_H_
