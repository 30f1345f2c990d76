// The sources of the layer tenure_transport_contract, for CMake and for include/tenure/impl.
#include "check.cc"
#include "probes.cc"
#include "rules_clients.cc"
#include "rules_cluster.cc"
#include "rules_members.cc"
#include "rules_queues.cc"
#include "samples.cc"
#include "transport_contract.cc"
