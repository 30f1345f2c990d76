// Puts blocking callers to sleep and wakes them. One turn (iteration) of a Loop often answers many
// callers. The Loop wakes these callers together at the end of the turn, so that they do not
// compete with the Loop for the processor and the session's mutex.
#ifndef TENURE_CLIENT_WAITING_SLEEPERS_H_
#define TENURE_CLIENT_WAITING_SLEEPERS_H_

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/threads/per_thread.h"
#include "client/waiting/waking_group.h"
#include "tenure/loop.h"

namespace tenure::client_internal {

// futex(2) lets many threads sleep on one word, and wakes a subset by bit mask. std::atomic::wait
// has no such mask, and yields four times before it sleeps. With it, 16 threads in each of three
// replicas need 24 to 30 % more CPU time, and lose a tenth of their cycles (the benchmark's shape
// `replica-threads`).
static_assert(sizeof(std::atomic<std::uint32_t>) == sizeof(std::uint32_t));

// Identifies a thread for futex wakeups: one bit in one of eight futex words. With more than 256
// threads, several threads share a bit and may wake spuriously.
class FutexSlot {
 public:
  static FutexSlot OfThisThread() {
    static std::atomic<std::uint32_t> threads{0};
    thread_local const std::uint32_t number = threads.fetch_add(1, std::memory_order_relaxed);
    return FutexSlot(number / 32 % kWords, 1U << number % 32);
  }

  // The number of wakeups on this slot's futex word. Read it before the last check of the awaited
  // condition, and pass it to Sleep().
  std::uint32_t wakeups() const { return Word(word_).load(std::memory_order_acquire); }
  // Blocks until this slot is woken. Returns at once if wakeups() is no longer `seen`. May also
  // return spuriously.
  void Sleep(std::uint32_t seen) const {
    syscall(SYS_futex, &Word(word_), FUTEX_WAIT_BITSET_PRIVATE, seen, nullptr, nullptr, bit_);
  }

 private:
  friend class Wakeups;
  static constexpr std::size_t kWords = 8;

  FutexSlot(std::size_t word, std::uint32_t bit) : word_(word), bit_(bit) {}
  static std::atomic<std::uint32_t>& Word(std::size_t number) {
    struct alignas(64) Line {
      std::atomic<std::uint32_t> word{0};
    };
    static std::array<Line, kWords> lines;
    return lines[number].word;
  }

  std::size_t word_;
  std::uint32_t bit_;
};

// A batch of sleeping threads, which the destructor wakes.
class Wakeups {
 public:
  // Returns the batch for a thread that is to be woken. On `loop`'s thread, all calls of one turn
  // share a batch, which lasts until the end of the turn. On any other thread, each call gets a new
  // batch.
  static std::shared_ptr<Wakeups> For(Loop* loop) {
    auto* const of_this_turn = PerThread<std::weak_ptr<Wakeups>>();
    std::shared_ptr<Wakeups> wakeups = of_this_turn == nullptr ? nullptr : of_this_turn->lock();
    if (wakeups == nullptr && of_this_turn != nullptr && loop->OnLoop()) {
      *of_this_turn = wakeups = std::make_shared<Wakeups>(loop);
      // The deferred work only owns the batch. ~Wakeups wakes the threads, so they also wake if a
      // stopping Loop drops the work without running it.
      loop->Defer([wakeups] {});
    } else if (wakeups == nullptr || wakeups->loop_ != loop) {
      wakeups = std::make_shared<Wakeups>(loop);
    }
    return wakeups;
  }

  void Add(FutexSlot slot) { bits_[slot.word_] |= slot.bit_; }
  const std::shared_ptr<WakingGroup>& group() const { return group_; }

  explicit Wakeups(const Loop* loop) : loop_(loop) {}
  Wakeups(const Wakeups&) = delete;
  Wakeups& operator=(const Wakeups&) = delete;
  ~Wakeups() {
    for (std::size_t i = 0; i < bits_.size(); ++i) {
      if (bits_[i] == 0) continue;
      std::atomic<std::uint32_t>& word = FutexSlot::Word(i);
      word.fetch_add(1, std::memory_order_acq_rel);
      syscall(SYS_futex, &word, FUTEX_WAKE_BITSET_PRIVATE, INT_MAX, nullptr, nullptr, bits_[i]);
    }
  }

 private:
  const Loop* const loop_;
  const std::shared_ptr<WakingGroup> group_ = std::make_shared<WakingGroup>(loop_);
  std::array<std::uint32_t, FutexSlot::kWords> bits_{};
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_WAITING_SLEEPERS_H_
