#include "backends/etcd/rpc/keyed_mutex.h"

#include <algorithm>
#include <set>

namespace tenure::etcd {

KeyedMutex::Turn::~Turn() {
  for (const auto& [queue, place] : places_) {
    std::list<Turn*>& turns = queue->second;
    const bool was_first = place == turns.begin();
    turns.erase(place);
    if (turns.empty()) {
      mutex_.queues_.erase(queue);
    } else if (was_first && --turns.front()->blocked_ == 0) {
      turns.front()->begun_.Set();
    }
  }
}

std::unique_ptr<KeyedMutex::Turn> KeyedMutex::Enter(const std::vector<std::string>& keys,
                                                    bool urgent) {
  auto turn = std::make_unique<Turn>(*this);
  turn->urgent_ = urgent;
  for (const std::string& name : std::set<std::string>(keys.begin(), keys.end())) {
    const auto queue = queues_.try_emplace(name).first;
    std::list<Turn*>& turns = queue->second;
    const auto passed = [](const Turn* other) { return !other->urgent_ && other->blocked_ > 0; };
    const auto place = urgent ? std::find_if(turns.begin(), turns.end(), passed) : turns.end();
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
