// The sources of the layer tenure_testing, for CMake and for include/tenure/impl.
#include "disk_impl.cc"
#include "network_impl.cc"
#include "network_impl_streams.cc"
#include "threads.cc"
#include "virtual_loop.cc"
#include "virtual_node.cc"
#include "virtual_transport.cc"
#include "world.cc"
