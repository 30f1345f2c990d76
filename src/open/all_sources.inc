// The sources of the layer tenure_all, for CMake and for include/tenure/impl.
#include "grpc_parts.cc"
