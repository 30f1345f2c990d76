// The sources of the layer tenure_metrics_prometheus, for CMake and for include/tenure/impl.
#include "prometheus_sink.cc"
