// The replies and events that the leader still owes on the present connection, although the
// shortcut has brought them already.
#ifndef TENURE_BACKENDS_REMOTE_OVERTAKEN_H_
#define TENURE_BACKENDS_REMOTE_OVERTAKEN_H_

#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "tenure/types.h"

namespace tenure::backends {

// Not thread-safe.
class Overtaken {
 public:
  bool has_replies() const { return !replies_.empty(); }
  // If the shortcut served callers faster than the connection carries the leader's copies, those
  // would pile up in front of the reply to a renewal. So their size has a limit.
  bool is_full() const { return bytes_ >= kBytesMax; }

  void AddReply(std::uint64_t call, std::size_t bytes) {
    bytes_ += replies_[call] = kFrameBytes + bytes;
  }
  // False if the leader owes no reply to this call.
  bool RemoveReply(std::uint64_t call) {
    const auto removed = replies_.extract(call);
    if (!removed.empty()) bytes_ -= removed.mapped();
    return !removed.empty();
  }

  void AddEvent(SessionId session, Revision revision, std::size_t bytes) {
    events_[{session, revision}] += kFrameBytes + bytes;
    bytes_ += kFrameBytes + bytes;
  }
  // The leader has sent the session's events up to `through`, or will not send them.
  void RemoveEvents(SessionId session, Revision through = std::numeric_limits<Revision>::max()) {
    auto each = events_.lower_bound({session, 0});
    for (; each != events_.end() && each->first <= std::pair(session, through);
         each = events_.erase(each))
      bytes_ -= each->second;
  }

 private:
  // Enough for the short replies to all calls that a SendQueue allows in flight.
  static constexpr std::size_t kBytesMax = 512 << 10;
  static constexpr std::size_t kFrameBytes = 16;  // about what each takes besides its payload

  // The values are bytes.
  absl::flat_hash_map<std::uint64_t, std::size_t> replies_;  // by the call's id
  absl::btree_map<std::pair<SessionId, Revision>, std::size_t> events_;
  std::size_t bytes_ = 0;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_OVERTAKEN_H_
