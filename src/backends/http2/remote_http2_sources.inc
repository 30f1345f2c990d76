// The sources of the layer tenure_remote_http2, for CMake and for include/tenure/impl.
#include "connect.cc"
