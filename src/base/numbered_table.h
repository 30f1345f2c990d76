// A table of mostly short-lived objects with increasing numbers, such as calls in flight.
#ifndef TENURE_BASE_NUMBERED_TABLE_H_
#define TENURE_BASE_NUMBERED_TABLE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace tenure {

// `Pointer` is an owning pointer. A lookup costs O(1) for a recent entry and O(log n) for an old
// entry. Not thread-safe.
template <typename Pointer>
class NumberedTable {
 public:
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  // `number` must be greater than all earlier numbers, and `object` must not be null.
  void Add(std::uint64_t number, Pointer object) {
    if (slots_.size() >= 2 * size_ + kSlack) {
      std::erase_if(slots_, [](const Slot& slot) { return slot.object == nullptr; });
    }
    slots_.push_back({number, std::move(object)});
    ++size_;
  }
  // Null if there is no such entry. The reference is valid until the table changes.
  const Pointer& Find(std::uint64_t number) const {
    const std::size_t at = From(number);
    return at < slots_.size() && slots_[at].number == number ? slots_[at].object : none_;
  }
  // Like Find(), but removes the entry.
  Pointer Extract(std::uint64_t number) {
    auto& object = const_cast<Pointer&>(Find(number));
    if (object != nullptr) --size_;
    return std::move(object);
  }
  // Calls `visit(pointer)` for each entry, by number. `visit` may call Add() and Extract(), which
  // invalidate its argument.
  template <typename Visit>
  void ForEach(Visit visit) const {
    for (std::size_t at = 0; at < slots_.size();) {
      const std::uint64_t number = slots_[at].number;
      if (slots_[at].object != nullptr) visit(slots_[at].object);
      at = at < slots_.size() && slots_[at].number == number ? at + 1 : From(number + 1);
    }
  }

 private:
  static constexpr std::size_t kSlack = 16;

  struct Slot {
    std::uint64_t number = 0;
    Pointer object;  // null after Extract()
  };

  // The position in slots_ of the first slot whose number is at least `number`, or slots_.size().
  std::size_t From(std::uint64_t number) const {
    if (slots_.empty()) return 0;
    const std::size_t guess = slots_.size() - 1 - (slots_.back().number - number);
    if (guess < slots_.size() && slots_[guess].number == number) return guess;
    const auto before = [number](const Slot& slot) { return slot.number < number; };
    return static_cast<std::size_t>(std::ranges::partition_point(slots_, before) - slots_.begin());
  }

  std::vector<Slot> slots_;
  std::size_t size_ = 0;
  Pointer none_;
};

}  // namespace tenure

#endif  // TENURE_BASE_NUMBERED_TABLE_H_
