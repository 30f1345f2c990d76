// The API server, as the backend sees it. A simulation replaces it.
#ifndef TENURE_BACKENDS_K8S_HTTP_H_
#define TENURE_BACKENDS_K8S_HTTP_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/loop.h"

namespace tenure::k8s {

struct HttpResponse {
  int code = 0;
  std::string body = {};
  absl::Duration retry_after = absl::ZeroDuration();
};

using HttpAnswer = absl::StatusOr<HttpResponse>;

struct HttpRequest {
  std::string path;
  std::string body = {};        // not empty: a PUT. Otherwise a GET
  absl::Duration timeout = {};  // then it ends with kDeadlineExceeded
  // For a watch. After a 200, it gets an empty line, and then each line of the body.
  std::function<void(const std::string& line)> on_line = nullptr;
  // Gets an error if no whole answer came. The request may still take effect then.
  std::function<void(const HttpAnswer&)> on_end = nullptr;
  bool new_connection = false;
};

// For the Loop only. The callbacks run there, and never inside Send.
class Http {
 public:
  virtual ~Http() = default;
  // Destroying the handle ends the request, and no callback runs afterwards.
  [[nodiscard]] virtual TimerHandle Send(HttpRequest request) = 0;
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_HTTP_H_
