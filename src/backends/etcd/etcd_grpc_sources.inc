// The sources of the layer tenure_etcd_grpc, for CMake and for include/tenure/impl.
#include "connect.cc"
#include "credentials.cc"
#include "grpc_channel.cc"
#include "uri.cc"
