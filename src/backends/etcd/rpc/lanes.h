// Makes coroutines take turns.
#ifndef TENURE_BACKENDS_ETCD_RPC_LANES_H_
#define TENURE_BACKENDS_ETCD_RPC_LANES_H_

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

// Each lane serves its turns one at a time, in the order of Enter(). A turn in several lanes begins
// when it is first in all of them. It must not outlive the Lanes.
class Lanes {
 public:
  class Turn;

 private:
  using Map = std::map<std::string, std::list<Turn*>>;

 public:
  // Ends when it is destroyed.
  class Turn {
   public:
    explicit Turn(Lanes& lanes) : lanes_(lanes), begun_(lanes.loop_) {}
    ~Turn();
    // Await this once.
    Signal::Awaiter Begin() { return begun_.Next(); }

   private:
    friend class Lanes;
    Lanes& lanes_;
    std::vector<std::pair<Map::iterator, std::list<Turn*>::iterator>> places_;
    std::size_t blocked_ = 0;  // the number of lanes in which it is not first
    bool urgent_ = false;
    Signal begun_;
  };

  explicit Lanes(Loop& loop) : loop_(loop) {}

  // An `urgent` turn passes the ordinary turns that still wait.
  std::unique_ptr<Turn> Enter(const std::vector<std::string>& lanes, bool urgent = false);
  // A turn that begins after all present ones.
  std::unique_ptr<Turn> EnterAll();

 private:
  Loop& loop_;
  Map lanes_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_LANES_H_
