// The sources of the layer tenure_backend_contract, for CMake and for include/tenure/impl.
#include "backend_contract/backend_contract.cc"
#include "backend_contract/random_commands.cc"
