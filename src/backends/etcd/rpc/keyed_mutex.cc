#include "backends/etcd/rpc/keyed_mutex.h"

#include <algorithm>
#include <set>

#include "base/require.h"

namespace tenure::etcd {

KeyedMutex::~KeyedMutex() { Require(queues_.empty(), "no turn outlives its KeyedMutex"); }

KeyedMutex::Turn::~Turn() {
  std::size_t behind = 0;
  for (const auto& [queue, place] : places_) {
    std::list<Turn*>& turns = queue->second;
    const bool was_first = place == turns.begin();
    behind += was_first ? 0 : 1;
    turns.erase(place);
    if (turns.empty()) {
      mutex_.queues_.erase(queue);
    } else if (was_first) {
      Turn& next = *turns.front();
      Require(next.blocked_ > 0, "a turn does not begin while another one has its key");
      if (--next.blocked_ == 0) next.begun_.Set();
    }
  }
  Require(behind == blocked_, "a turn counts the queues in which it is not first");
}

std::unique_ptr<KeyedMutex::Turn> KeyedMutex::Enter(const std::vector<std::string>& keys,
                                                    bool urgent) {
  auto turn = std::make_unique<Turn>(*this);
  turn->urgent_ = urgent;
  for (const std::string& name : std::set<std::string>(keys.begin(), keys.end())) {
    const auto queue = queues_.try_emplace(name).first;
    std::list<Turn*>& turns = queue->second;
    const auto passed = [](const Turn* other) { return !other->urgent_ && other->blocked_ > 0; };
    const auto place = urgent ? std::ranges::find_if(turns, passed) : turns.end();
    if (place != turns.begin()) {
      ++turn->blocked_;
    } else if (place != turns.end()) {
      ++(*place)->blocked_;
    }
    turn->places_.emplace_back(queue, turns.insert(place, turn.get()));
  }
  if (turn->blocked_ == 0) turn->begun_.Set();
  return turn;
}

std::unique_ptr<KeyedMutex::Turn> KeyedMutex::EnterAll() {
  std::vector<std::string> all;
  for (const auto& [name, turns] : queues_) all.push_back(name);
  return Enter(all);
}

}  // namespace tenure::etcd
