// The sources of the layer tenure_storage_contract, for CMake and for include/tenure/impl.
#include "storage/checks.cc"
#include "storage/checks_crashes.cc"
#include "storage/child.cc"
#include "storage/difference.cc"
#include "storage/storage_contract.cc"
#include "storage/trial.cc"
