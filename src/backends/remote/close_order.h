// Keeps a session's close behind its outcomes (src/client/session/README.md, Order). A member could
// otherwise refuse an outcome, and then find room for the close.
#ifndef TENURE_BACKENDS_REMOTE_CLOSE_ORDER_H_
#define TENURE_BACKENDS_REMOTE_CLOSE_ORDER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "backends/remote/request.h"
#include "tenure/types.h"

namespace tenure::backends {

// An *outcome* is a request with Traits::stores_progress. Pure, and not thread-safe.
class CloseOrder {
 public:
  // Call it for each transition of an outcome.
  void OnOutcomeMoved(SessionId session, Stage from, Stage to);
  bool HasOutcomes(SessionId session) const { return outcomes_.contains(session); }

  void Hold(const Request& close, Instant now);
  void Remove(const Request& close);
  // True once a held close has used half of its timeout.
  bool IsInHurry(const Request& close, Instant now) const;

  // The id of the session's oldest held close, if the session's outcomes are answered. In a hurry,
  // it is enough that they are in flight: the process may exit soon, and its locks would then last
  // until its lease ends. Only a member whose room for reserved commands is full can refuse them.
  std::optional<std::uint64_t> Next(SessionId session, bool is_in_hurry) const;

 private:
  struct Outcomes {
    std::size_t pending = 0;
    std::size_t in_flight = 0;  // of the pending ones
  };

  absl::flat_hash_map<SessionId, Outcomes> outcomes_;
  // When each held close begins to hurry, by its session and id.
  absl::btree_map<std::pair<SessionId, std::uint64_t>, Instant> held_;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_CLOSE_ORDER_H_
