// A client's link that records what the client does with it.
#ifndef TENURE_TESTS_SIM_LINKS_WATCHED_LINK_H_
#define TENURE_TESTS_SIM_LINKS_WATCHED_LINK_H_

#include <memory>
#include <utility>
#include <vector>

#include "tenure/link.h"

namespace tenure::sim::links {

// The sums over all links of one client.
struct Traffic {
  int dials = 0;
  int open = 0;
  int pings = 0;
  bool last_write_was_forwarded = false;
};

class WatchedLink final : public Link {
 public:
  WatchedLink(std::unique_ptr<Link> link, std::shared_ptr<Traffic> traffic)
      : link_(std::move(link)), traffic_(std::move(traffic)) {
    ++traffic_->dials;
    ++traffic_->open;
  }
  ~WatchedLink() override { --traffic_->open; }

  void Send(std::vector<ClientRequest> requests) override {
    for (const ClientRequest& request : requests) {
      if (request.pings_leader()) ++traffic_->pings;
      if (request.kind == RequestKind::kWrite) traffic_->last_write_was_forwarded = request.forward;
    }
    link_->Send(std::move(requests));
  }

 private:
  const std::unique_ptr<Link> link_;
  const std::shared_ptr<Traffic> traffic_;
};

}  // namespace tenure::sim::links

#endif  // TENURE_TESTS_SIM_LINKS_WATCHED_LINK_H_
