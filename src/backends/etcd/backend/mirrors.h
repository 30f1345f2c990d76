// Keeps copies of the queues in which this client waits, and says when a waiter may get on.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_MIRRORS_H_
#define TENURE_BACKENDS_ETCD_BACKEND_MIRRORS_H_

#include <functional>
#include <map>
#include <memory>

#include "backends/etcd/backend/context.h"
#include "backends/etcd/rpc/tasks.h"
#include "backends/etcd/rules/queue.h"

namespace tenure::etcd {

class Mirrors {
  class Mirror;

 public:
  // While it exists, `wake` is called whenever the request `id` may get on in the queue of `name`.
  // `wake` must neither make nor destroy a Subscription.
  class Subscription {
   public:
    Subscription(Mirrors& mirrors, const Name& name, ClaimId id, std::function<void()> wake);
    Subscription(const Subscription&) = delete;
    Subscription& operator=(const Subscription&) = delete;
    ~Subscription();

   private:
    Mirror& mirror_;
    const ClaimId id_;
  };

  explicit Mirrors(Context& context);
  ~Mirrors();

  // The queue as it was a moment ago, without other etcd clients. Null if there is no copy.
  const Queue* Find(const Name& name) const;

 private:
  Mirror& Open(const Name& name);
  Task<> Maintain();

  Context& context_;
  std::map<Name, std::unique_ptr<Mirror>> mirrors_;
  Tasks tasks_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_MIRRORS_H_
