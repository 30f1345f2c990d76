// A fair mutex for coroutines, for each of any number of keys.
#ifndef TENURE_BACKENDS_ETCD_RPC_KEYED_MUTEX_H_
#define TENURE_BACKENDS_ETCD_RPC_KEYED_MUTEX_H_

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backends/etcd/rpc/signal.h"
#include "tenure/loop.h"

namespace tenure::etcd {

// Each key serves its turns one at a time, in the order of Enter(). A turn with several keys begins
// when it is first in all their queues. It must not outlive the KeyedMutex.
class KeyedMutex {
 public:
  class Turn;

 private:
  using Map = std::map<std::string, std::list<Turn*>>;

 public:
  // Ends when it is destroyed.
  class Turn {
   public:
    explicit Turn(KeyedMutex& mutex) : mutex_(mutex), begun_(mutex.loop_) {}
    ~Turn();
    // Await this once.
    Signal::Awaiter Begin() { return begun_.Next(); }

   private:
    friend class KeyedMutex;
    KeyedMutex& mutex_;
    std::vector<std::pair<Map::iterator, std::list<Turn*>::iterator>> places_;
    std::size_t blocked_ = 0;  // the number of queues in which it is not first
    bool urgent_ = false;
    Signal begun_;
  };

  explicit KeyedMutex(Loop& loop) : loop_(loop) {}
  ~KeyedMutex();

  // An `urgent` turn passes the ordinary turns that still wait.
  std::unique_ptr<Turn> Enter(const std::vector<std::string>& keys, bool urgent = false);
  // A turn that begins after all present ones.
  std::unique_ptr<Turn> EnterAll();

 private:
  Loop& loop_;
  Map queues_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_KEYED_MUTEX_H_
