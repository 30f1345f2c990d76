// The state machine of a remote backend's requests (src/backends/remote/README.md, Requests).
#ifndef TENURE_BACKENDS_REMOTE_REQUEST_TABLE_H_
#define TENURE_BACKENDS_REMOTE_REQUEST_TABLE_H_

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "backends/remote/close_order.h"
#include "backends/remote/refusal_rules.h"
#include "backends/remote/request.h"
#include "backends/remote/send_queue.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::backends {

// How often the requests get OnTick(). An exact timer for each would cost more than the request.
inline constexpr absl::Duration kRequestTick = absl::Milliseconds(20);

// Who answers on the connection in use.
enum class Reach : std::uint8_t { kNobody, kMember, kLeader };

inline bool HasRoute(const Request& request, Reach reach) {
  return reach >= (request.traits.needs_leader() ? Reach::kLeader : Reach::kMember);
}

// What the engine must do for a request after an event.
enum class RequestAction : std::uint8_t {
  kNone,
  kConnect,     // look for a connection
  kSend,        // add it to the next message
  kSendAtOnce,  // the same, and send that message now
  kTimeOut,     // fail it with TimeoutStatus()
  kCancel,      // fail it, because it is abandoned
};

// Holds the requests from their start to their end, and decides what happens to each. A method
// takes an event, moves the request to its next Stage, and returns an action. The table has no Loop
// and no link, and runs no callback. Not thread-safe.
//
// A renewal never waits for room. That is safe: a renewal has no sequence number, and acknowledges
// only commands that are answered or will not be sent again.
class RequestTable {
 public:
  // Returns the event's time. Most starts and replies need none, and so read no clock.
  using Now = absl::FunctionRef<Instant()>;

  // ---- Events of one request

  // Gives the request its id.
  RequestAction Start(RequestPtr added, Reach reach, Now now);
  // For each request, oldest first, when `reach` has grown.
  RequestAction OnConnected(Request& request, Reach reach);
  // For each request, oldest first, after each TickInterval().
  RequestAction OnTick(Request& request, Reach reach, Instant now);
  // For a request that one of the methods Next...() has returned.
  RequestAction OnTurn(Request& request, Reach reach);
  // `trouble` is TroubleStatus(). If the Verdict resends nothing, call Remove() next.
  Verdict OnRefusal(Request& request, Refusal refusal, Busy busy, const absl::Status& trouble,
                    Now now);
  // These two end the request. OnReply() is for a reply of `bytes` from the state machine.
  RequestPtr OnReply(Request& request, std::size_t bytes, Now now);
  RequestPtr Remove(Request& request);
  // A reply or a refusal has come for a request that has ended.
  void OnLateReply(std::uint64_t id, std::size_t bytes) { queue_.reads().OnLateReply(id, bytes); }

  // ---- Events of all requests

  // The requests in flight may have run, unless `none_ran`. Returns the ids of those among them
  // that must not be sent again, which the caller fails.
  std::vector<std::uint64_t> OnDisconnected(bool none_ran);

  // ---- Whose turn it is. Each returns null if it is nobody's.

  Request* NextQueued() { return queue_.Next(requests_); }
  // Reserved requests go first, and then the oldest. If all were resent at once, their refusals
  // could take all of the member's time.
  Request* NextPushedBack() const {
    return pushed_back_.empty() ? nullptr : Find(pushed_back_.begin()->id);
  }
  // See CloseOrder::Next().
  Request* NextClose(SessionId session, bool is_in_hurry) const;

  // ---- Queries

  Request* Find(std::uint64_t id) const {
    const auto found = requests_.find(id);
    return found == requests_.end() ? nullptr : found->second.get();
  }
  // The first call builds an index. So the index costs nothing to a client without a shortcut.
  Request* FindCommand(SessionId session, Sequence sequence);
  // Visits all requests, oldest first. `visit` may start and end any request.
  void ForEach(auto visit) const {
    for (auto it = requests_.begin(); it != requests_.end();) {
      const std::uint64_t id = it->first;
      const std::pair before(last_id_, requests_.size());
      visit(*it->second);
      const bool is_unchanged = before == std::pair(last_id_, requests_.size());
      it = is_unchanged ? std::next(it) : requests_.upper_bound(id);
    }
  }
  bool AnyOf(absl::FunctionRef<bool(const Request&)> matches) const;  // takes O(n)

  bool IsCloseInHurry(const Request& request, Instant now) const {
    return request.stage == Stage::kHeld && closes_.IsInHurry(request, now);
  }
  // See TimeoutFacts::is_crowded_out. `is_leader_heard`: the leader has sent something since the
  // request's start.
  bool IsCrowdedOut(const Request& request, bool is_leader_heard) const;
  // True if a request other than `served` waits after a refusal that concerns others. `served` may
  // be null.
  bool HasRefusedBeside(const Request* served) const {
    return refused_ > (served != nullptr && served->delays.any_concerned_others ? 1u : 0u);
  }

  bool empty() const { return requests_.empty(); }
  // The requests in the same class as one with `traits`. Reads are a class of their own, so that a
  // flood of them leaves room for commands.
  std::size_t CountLike(const Traits& traits) const {
    return traits.lane == Lane::kRead ? counts_.reads : requests_.size() - counts_.reads;
  }
  // The time until the next OnTick(). It grows with a flood, so that ticks leave time for replies.
  absl::Duration TickInterval() const {
    return std::max(kRequestTick, absl::Microseconds(requests_.size()));
  }
  bool awaits_reply() const { return queue_.in_flight() > 0 || queue_.awaits_late_replies(); }
  std::size_t in_flight() const { return queue_.in_flight(); }
  bool needs_leader() const { return counts_.for_leader > 0; }
  bool has_reserved() const { return counts_.reserved > 0; }
  bool has_eager() const { return counts_.reserved > patient_; }
  bool has_settling() const { return counts_.settling > 0; }

 private:
  struct ResendRank {
    explicit ResendRank(const Request& request)
        : is_new_work(!request.traits.reserved), id(request.id()) {}
    auto operator<=>(const ResendRank&) const = default;

    bool is_new_work;
    std::uint64_t id;
  };
  // How many requests have certain Traits.
  struct Counts {
    void Add(const Traits& traits, int change) {
      for_leader += traits.needs_leader() ? change : 0;
      reserved += traits.reserved ? change : 0;
      reads += traits.lane == Lane::kRead ? change : 0;
      settling += traits.settles ? change : 0;
    }

    int for_leader = 0;
    int reserved = 0;
    int reads = 0;
    int settling = 0;
  };
  using CommandIds = absl::flat_hash_map<std::pair<SessionId, Sequence>, std::uint64_t>;

  // The one rule for "may be sent now", and the only way into flight.
  RequestAction Offer(Request& request, Stage from, Reach reach);
  // The only function that changes a stage, and the queues and counts that go with it.
  void Move(Request& request, Stage from, Stage to);
  void IndexCommand(const Request& request);
  void NoteRefusal(Request& request, const Verdict& verdict, const absl::Status& trouble);

  RequestsById requests_;
  std::uint64_t last_id_ = 0;  // ids are never reused, so a late reply matches no newer request
  std::optional<CommandIds> command_ids_;
  SendQueue queue_;
  CloseOrder closes_;
  absl::btree_set<ResendRank> pushed_back_;
  Counts counts_;
  int patient_ = 0;          // the requests with Request::is_patient
  std::size_t refused_ = 0;  // the requests with Delays::any_concerned_others
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_REQUEST_TABLE_H_
