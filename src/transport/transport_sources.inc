// The sources of the layer tenure_transport, for CMake and for include/tenure/impl.
#include "health_request.cc"
#include "inprocess.cc"
#include "wire.cc"
