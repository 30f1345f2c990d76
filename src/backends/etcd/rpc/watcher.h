// Runs all watches of a client on one stream, and starts them again when that breaks.
#ifndef TENURE_BACKENDS_ETCD_RPC_WATCHER_H_
#define TENURE_BACKENDS_ETCD_RPC_WATCHER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "backends/etcd/rpc/channel.h"
#include "backends/etcd/rpc/client.h"
#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/rpc/tasks.h"
#include "backends/etcd/schema/api.h"
#include "tenure/loop.h"

namespace tenure::etcd {

struct WatchOptions {
  KeyRange keys;
  // Not 0: the watch reports each event after this revision once, or else calls `on_compacted`.
  // 0: it reports events from its start on, and can miss some until it starts again.
  EtcdRevision after = 0;
  std::function<void()> on_start = nullptr;
  std::function<void(std::vector<Event>& events)> on_events = nullptr;
  // The watch is over, because etcd no longer has the events before `revision`.
  std::function<void(EtcdRevision revision)> on_compacted = nullptr;
};

// For the Loop only.
class Watcher {
 public:
  // Ends when it is destroyed, which its own callbacks may do. It must not outlive the Watcher.
  class Watch {
   public:
    Watch(Watcher& watcher, WatchOptions options);
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;
    ~Watch();

   private:
    Watcher& watcher_;
    const std::int64_t id_;
  };

  Watcher(Loop& loop, Client& client);
  ~Watcher();

 private:
  Task<> Run();
  void OnResponse(absl::string_view bytes);
  void Break(absl::Status why);
  std::string CreateRequest(std::int64_t id) const;

  Loop& loop_;
  Client& client_;
  std::map<std::int64_t, std::shared_ptr<WatchOptions>> watches_;
  std::int64_t last_id_ = 0;
  std::unique_ptr<Rpc> stream_;
  absl::Status broken_by_;
  Signal broken_{loop_};
  Tasks tasks_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_WATCHER_H_
