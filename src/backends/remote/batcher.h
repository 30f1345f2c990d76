// Decides when the requests that were added to a client's connection leave as one message.
#ifndef TENURE_BACKENDS_REMOTE_BATCHER_H_
#define TENURE_BACKENDS_REMOTE_BATCHER_H_

#include <cstddef>
#include <memory>

#include "backends/remote/cluster_link.h"
#include "backends/remote/request_table.h"
#include "tenure/loop.h"
#include "tenure/transport.h"

namespace tenure::backends {

// Batching pays because a network message costs about the same, whatever its size. Use it only on
// its Loop.
class Batcher {
 public:
  // The arguments must outlive this object.
  Batcher(Loop* loop, ClusterLink* cluster, const RequestTable* requests)
      : loop_(loop), cluster_(*cluster), requests_(*requests) {}

  // Requires a connection.
  void Add(const ClientRequest& request);
  // Sends the batch at the end of this turn, unless it is small beside the requests in flight.
  void FlushSoon() {
    if (unsent_ > 0 && !is_posted_) PostFlush();
  }
  void Flush();
  // The batch is gone with its connection.
  void OnDisconnected() { unsent_ = 0; }
  void Stop();

 private:
  void PostFlush();
  void Delay();

  Loop* const loop_;
  ClusterLink& cluster_;
  const RequestTable& requests_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();  // for posted work
  std::size_t unsent_ = 0;
  bool is_posted_ = false;
  bool is_delayed_ = false;
  TimerHandle timer_;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_BATCHER_H_
