// The sources of the layer tenure_storage, for CMake and for include/tenure/impl.
#include "log_image.cc"
#include "memory_storage.cc"
#include "storage_image.cc"
