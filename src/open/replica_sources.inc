// The sources of the layer tenure_replica, for CMake and for include/tenure/impl.
#include "no_grpc_parts.cc"
