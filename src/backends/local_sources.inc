// The sources of the layer tenure_local, for CMake and for include/tenure/impl.
#include "local/local_backend.cc"
