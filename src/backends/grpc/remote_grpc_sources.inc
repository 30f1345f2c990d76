// The sources of the layer tenure_remote_grpc, for CMake and for include/tenure/impl.
#include "connect.cc"
