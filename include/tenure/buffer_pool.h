// SPDX-License-Identifier: Apache-2.0
// A pool that reuses the heap buffers of strings. Requests and replies are allocated in batches of
// hundreds. That is too many for malloc's fast per-thread cache: glibc keeps seven blocks of each
// size (glibc.malloc.tcache_count). The parsers in wire.h take a pool, and also work without one.
#ifndef TENURE_BUFFER_POOL_H_
#define TENURE_BUFFER_POOL_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace tenure {

// Saves allocations in the parsers of wire.h.
//
// The pool keeps at most kCountMax buffers, about a megabyte in total. Not thread-safe.
class BufferPool {
 public:
  static constexpr std::size_t kCountMax = 4096;
  static constexpr std::size_t kBytesMax = 256;  // a larger buffer is not kept

  // Moves the heap buffer of `used` into the pool, if the limits allow. The content is lost.
  [[gnu::flatten]] void Keep(std::string& used) {
    const bool fits = used.capacity() > std::string().capacity() && used.capacity() <= kBytesMax;
    if (fits && kept_.size() < kCountMax) kept_.push_back(std::move(used));
  }
  // Empties `bytes`, and gives it a buffer from the pool if one is available.
  [[gnu::flatten]] void Supply(std::string& bytes) {
    if (!kept_.empty()) {
      std::destroy_at(&bytes);  // with construct_at(), half the cost of a move assignment
      std::construct_at(&bytes, std::move(kept_.back()));
      kept_.pop_back();
    }
    bytes.clear();
  }

 private:
  std::vector<std::string> kept_;
};

}  // namespace tenure

#endif  // TENURE_BUFFER_POOL_H_
