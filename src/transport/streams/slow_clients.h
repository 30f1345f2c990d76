// Throttles clients whose requests are refused again and again. The member reads their streams
// round-robin, so that a flood of such clients cannot starve the others.
#ifndef TENURE_TRANSPORT_STREAMS_SLOW_CLIENTS_H_
#define TENURE_TRANSPORT_STREAMS_SLOW_CLIENTS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tenure/transport.h"

namespace tenure::net {

// All calls come from the loop's thread. The member reads a few throttled clients in each "turn",
// and turns are kBetweenTurns apart. A busy loop does not catch up on missed turns. So throttled
// clients delay other messages by the work of one turn at most.
class SlowClients {
 public:
  static constexpr absl::Duration kBetweenTurns = absl::Milliseconds(1);

  // Records one message of replies to `client`. True if the client is throttled, because more than
  // kRefusedAtFullSpeed messages in a row held only refusals. The member must then stop reading the
  // client's stream until NextTurn() returns the client.
  bool MustWait(ConnectionId client, const std::vector<ClientReply>& answers) {
    if (answers.empty()) return false;
    if (std::ranges::any_of(
            answers, [](const ClientReply& answer) { return answer.refusal == Refusal::kNone; })) {
      Forget(client);
      return false;
    }
    Refused& refused = refused_[client];
    if (++refused.in_a_row <= kRefusedAtFullSpeed) return false;
    if (!std::exchange(refused.waits, true)) waiting_.push_back(client);
    return true;
  }
  void Forget(ConnectionId client) { refused_.erase(client); }

  bool HasWaiting() const { return !waiting_.empty(); }
  // Removes and returns the throttled clients whose streams are to be read now. Some of them may
  // have disconnected.
  std::vector<ConnectionId> NextTurn() {
    std::vector<ConnectionId> turn;
    const std::size_t most = 1 + std::max(refused_.size(), waiting_.size()) / kTurnsForAll;
    for (; HasWaiting() && turn.size() < most; waiting_.pop_front()) {
      turn.push_back(waiting_.front());
      if (const auto it = refused_.find(turn.back()); it != refused_.end())
        it->second.waits = false;
    }
    return turn;
  }

 private:
  static constexpr std::uint64_t kRefusedAtFullSpeed = 10;
  // Each throttled client is read within this many turns (half a second), because a client
  // reconnects after a second of silence.
  static constexpr std::size_t kTurnsForAll = 500;

  struct Refused {
    std::uint64_t in_a_row = 0;  // consecutive messages to this client that held only refusals
    bool waits = false;
  };
  std::unordered_map<ConnectionId, Refused> refused_;
  std::deque<ConnectionId> waiting_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_SLOW_CLIENTS_H_
