// Lets actions find the handles that other actions acquired.
#ifndef TENURE_TESTS_STRESS_SHELF_H_
#define TENURE_TESTS_STRESS_SHELF_H_

#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

namespace tenure::stress {

// A list of weak references to handles, so it keeps none of them alive. Thread-safe.
template <typename T>
class Shelf {
 public:
  void Put(const std::shared_ptr<T>& item) {
    const std::lock_guard lock(mutex_);
    RemoveExpired();
    items_.push_back(item);
  }

  // One of the newest items that still exist, or null.
  std::shared_ptr<T> Pick(std::uint64_t random) {
    const std::lock_guard lock(mutex_);
    RemoveExpired();
    if (items_.empty()) return nullptr;
    return items_[items_.size() - 1 - random % kNewest % items_.size()].lock();
  }

 private:
  static constexpr std::uint64_t kNewest = 4;

  void RemoveExpired() {
    std::erase_if(items_, [](const std::weak_ptr<T>& item) { return item.expired(); });
  }

  std::mutex mutex_;
  std::vector<std::weak_ptr<T>> items_;
};

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_SHELF_H_
