// Bounds a client's reads in flight by the bytes of their replies, and by the members' push-backs
// (src/client/session/README.md, Overload).
#ifndef TENURE_BACKENDS_REMOTE_READ_WINDOW_H_
#define TENURE_BACKENDS_REMOTE_READ_WINDOW_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "backends/remote/request.h"
#include "client/session/send_limit.h"
#include "protocol/refusals.h"
#include "tenure/types.h"

namespace tenure::backends {

// The reply to a renewal waits behind the replies to earlier reads, and a member closes a
// connection whose replies pile up. The length of a reply is unknown in advance, so each read
// counts as much as the recent replies of its kind. Pure, and not thread-safe.
class ReadWindow {
 public:
  bool HasRoom() const { return bytes_ < bytes_max_ && limit_.HasRoom(); }
  // True while replies are due to reads that have ended.
  bool has_overdue() const { return !overdue_.empty(); }

  void OnSent(Request& read);
  // `read` has its next stage already. Call one of the next three first, if it applies.
  void OnReturned(const Request& read);

  void OnReply(const Request& read, std::size_t bytes, Instant now);
  void OnPushedBack(Instant now) { limit_.OnPushedBack(now); }
  // The read ends in flight, as at its timeout. Its reply still comes, so it keeps its share.
  void OnOverdue(const Request& read);

  // A reply of `bytes`, or a refusal with none, has come for a request that has ended.
  void OnLateReply(std::uint64_t id, std::size_t bytes);
  void OnDisconnected();

 private:
  struct Overdue {
    std::uint8_t reply_kind = 0;
    std::size_t reply_bytes = 0;
  };

  // Each read counts at least kLongReplyBytes.
  static constexpr std::size_t kReadsMax = kLongRepliesBytesMax / kLongReplyBytes;

  void Learn(std::uint8_t reply_kind, std::size_t bytes);
  void Resize(std::size_t bytes, Instant now);
  void Shrink();

  std::size_t bytes_ = 0;
  std::size_t bytes_max_ = kLongRepliesBytesMax;
  Instant period_end_;
  std::size_t period_bytes_ = 0;  // of the replies that have come in time, in the present period
  std::array<std::size_t, kReplyKinds> mean_bytes_ = {};  // 0 before the first reply
  absl::flat_hash_map<std::uint64_t, Overdue> overdue_;   // by the request's id
  client_internal::SendLimit limit_{kReadsMax};
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_READ_WINDOW_H_
