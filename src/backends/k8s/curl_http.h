// HTTPS through libcurl, on a thread of its own.
#ifndef TENURE_BACKENDS_K8S_CURL_HTTP_H_
#define TENURE_BACKENDS_K8S_CURL_HTTP_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "backends/k8s/http.h"
#include "tenure/k8s/connect.h"

namespace tenure::k8s {

// Uses the server, tls_ca and token_file of `options`. `loop` must outlive the result.
absl::StatusOr<std::unique_ptr<Http>> NewCurlHttp(Loop& loop, const ConnectOptions& options);

// The one word in a small file. kInvalidArgument if it cannot be read, or has anything else.
absl::StatusOr<std::string> ReadWord(const std::string& path);

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_CURL_HTTP_H_
