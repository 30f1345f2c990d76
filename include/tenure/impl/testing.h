// The implementation of the simulated cluster and the contract suites. It needs cluster.h.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_TESTING_H_
#define TENURE_IMPL_TESTING_H_

#include "tenure/impl/begin.inc"
// The layers:
#include "testing/backend_contract_sources.inc"
#include "testing/storage_contract_sources.inc"
#include "testing/testing_sources.inc"
#include "testing/transport_contract/transport_contract_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_TESTING_H_
