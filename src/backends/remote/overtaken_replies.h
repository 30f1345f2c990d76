// The replies that the leader still owes on the present connection, although the shortcut has
// brought them already.
#ifndef TENURE_BACKENDS_REMOTE_OVERTAKEN_REPLIES_H_
#define TENURE_BACKENDS_REMOTE_OVERTAKEN_REPLIES_H_

#include <cstddef>
#include <cstdint>

#include "absl/container/flat_hash_map.h"

namespace tenure::backends {

// Not thread-safe.
class OvertakenReplies {
 public:
  bool empty() const { return bytes_by_call_.empty(); }
  // If the shortcut served callers faster than the connection carries the leader's replies, those
  // would pile up in front of the reply to a renewal. So their size has a limit.
  bool is_full() const { return bytes_ >= kBytesMax; }

  void Add(std::uint64_t call, std::size_t reply_bytes) {
    bytes_by_call_[call] = kFrameBytes + reply_bytes;
    bytes_ += kFrameBytes + reply_bytes;
  }
  // False if the leader owes no reply to this call.
  bool Remove(std::uint64_t call) {
    const auto removed = bytes_by_call_.extract(call);
    if (!removed.empty()) bytes_ -= removed.mapped();
    return !removed.empty();
  }

 private:
  // Enough for the short replies to all calls that a SendQueue allows in flight.
  static constexpr std::size_t kBytesMax = 512 << 10;
  static constexpr std::size_t kFrameBytes = 16;  // about what a reply takes besides its payload

  absl::flat_hash_map<std::uint64_t, std::size_t> bytes_by_call_;
  std::size_t bytes_ = 0;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_OVERTAKEN_REPLIES_H_
