// The sources of the layer tenure_k8s_curl, for CMake and for include/tenure/impl.
#include "connect.cc"
#include "curl_http.cc"
