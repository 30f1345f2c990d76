// The sources of the layer tenure_engine_backend, for CMake and for include/tenure/impl.
#include "engine/engine_backend.cc"
