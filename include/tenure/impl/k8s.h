// The implementation of the backend over Kubernetes' Leases. It needs client.h, and the headers of
// libcurl and nlohmann-json.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_K8S_H_
#define TENURE_IMPL_K8S_H_

#ifndef TENURE_WITH_K8S
#error "Compile all of Tenure's parts with -DTENURE_WITH_K8S, so that client.h uses this one"
#endif

#include "tenure/impl/begin.inc"
// The layers:
#include "backends/k8s/k8s_core_sources.inc"
#include "backends/k8s/k8s_curl_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_K8S_H_
