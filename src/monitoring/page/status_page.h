// The status page: its files, and the JSON that they read
// (docs/operate/metrics.md).
#ifndef TENURE_MONITORING_PAGE_STATUS_PAGE_H_
#define TENURE_MONITORING_PAGE_STATUS_PAGE_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "tenure/member.h"
#include "tenure/transport.h"

namespace tenure::monitoring {

// A GET request. `path` and `query` are percent-decoded, and may contain any bytes.
struct PageRequest {
  std::string path;
  std::map<std::string, std::string> query;
  ClientIdentity who;
};

struct PageResponse {
  int status = 200;
  std::string content_type;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;
};

using RenderPage = absl::AnyInvocable<PageResponse() &&>;

// Answers a request, with status 404 if the page has no such path. The member's rules decide what
// `request.who` may read. `done` runs once, inside this call or on the member's Loop. Call its
// argument on another thread, so that the Loop writes no JSON. Thread-safe.
void ServeStatusPage(Member& member, PageRequest request,
                     absl::AnyInvocable<void(RenderPage) &&> done);

}  // namespace tenure::monitoring

#endif  // TENURE_MONITORING_PAGE_STATUS_PAGE_H_
