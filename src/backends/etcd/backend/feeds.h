// Collects the changes of the locks, elections, values and prefixes that this client observes.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_FEEDS_H_
#define TENURE_BACKENDS_ETCD_BACKEND_FEEDS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "absl/status/statusor.h"
#include "backends/etcd/backend/context.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rpc/tasks.h"
#include "backends/etcd/rules/changes.h"
#include "tenure/reply.h"

namespace tenure::etcd {

class Feeds {
  class Feed;

 public:
  // Calls `notify` once, when Observe would no longer answer Observing. `notify` may destroy it.
  class Subscription {
   public:
    // Call it right after Observe has answered Observing.
    Subscription(Feeds& feeds, const Subject& subject, Revision after,
                 std::function<void()> notify);
    Subscription(const Subscription&) = delete;
    Subscription& operator=(const Subscription&) = delete;
    ~Subscription();

   private:
    Feed& feed_;
    const std::uint64_t id_;
  };

  explicit Feeds(Context& context);
  ~Feeds();

  // Answers an Observe. `base` is that of the observer's session.
  Task<absl::StatusOr<Reply>> Observe(const Subject& subject, Revision after, Revision base,
                                      RetryState& retry);

 private:
  Task<absl::StatusOr<Reply>> ReadState(const Subject& subject, Revision base, bool gap,
                                        RetryState& retry);
  Task<> DropUnused();

  Context& context_;
  std::map<Subject, std::unique_ptr<Feed>> feeds_;
  std::uint64_t last_subscription_ = 0;
  Tasks tasks_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_FEEDS_H_
