// The tries of one request. A silent one stays open beside the next, because etcd may just be slow.
#ifndef TENURE_BACKENDS_ETCD_RPC_TRIES_H_
#define TENURE_BACKENDS_ETCD_RPC_TRIES_H_

#include <algorithm>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backends/etcd/rpc/channel.h"
#include "backends/etcd/rpc/signal.h"
#include "base/threads/require_thread.h"

namespace tenure::etcd {

// The connection to one member.
struct Link {
  Target target;
  std::unique_ptr<Channel> channel;
  Instant dialed;
  bool answered = false;
};

class Tries {
 public:
  static constexpr absl::Duration kOpenMax = absl::Seconds(16);

  struct Try {
    std::shared_ptr<Link> link;
    Instant sent;
    std::optional<std::string> response = {};
    std::optional<absl::Status> end = {};
    absl::Duration took = {};
    std::unique_ptr<Rpc> rpc = nullptr;
  };

  explicit Tries(Loop& loop) : loop_(loop) {}

  // The result is valid until the next Start.
  const Try& Start(const std::shared_ptr<Link>& link, Method method, const std::string& token,
                   const std::string& request) {
    const Instant now = loop_.Now();
    tries_.remove_if(
        [now](const Try& each) { return each.end || now.Reached(each.sent + kOpenMax); });
    Try& added = tries_.emplace_back(Try{link, now});
    RpcHandlers handlers;
    handlers.on_response = [&added](absl::string_view bytes) { added.response.emplace(bytes); };
    handlers.on_end = [this, &added](const absl::Status& status) {
      RequireOnLoop(loop_);
      added.end = status.ok() && !added.response
                      ? absl::UnavailableError("the call ended without an answer")
                      : status;
      added.took = loop_.Now().HolderElapsed(added.sent);
      added.link->answered |= added.end->ok();
      ended_.Set();
    };
    added.rpc = link->channel->Start(method, token, request, std::move(handlers));
    return added;
  }

  // A try that has succeeded on one of `endpoints`, or null.
  Try* SuccessAt(const std::vector<std::string>& endpoints) {
    for (Try& each : tries_) {
      if (each.end && each.end->ok() &&
          std::ranges::contains(endpoints, each.link->target.endpoint))
        return &each;
    }
    return nullptr;
  }

  // Returns when a try has ended, or at `limit`.
  Task<> AwaitEnd(Instant limit) {
    const TimerHandle timer = loop_.At(limit, [this] { ended_.Set(); });
    co_await ended_.Next();
  }

 private:
  Loop& loop_;
  Signal ended_{loop_};
  std::list<Try> tries_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_TRIES_H_
