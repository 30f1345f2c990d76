// The TLS handshakes that wait for their turn.
//
// gRPC answers a ClientHello on the member's loop, with a signature that costs 7 ms for an RSA key
// of 4096 bits. Hundreds at once would stop the heartbeats. So gRPC gets the next socket only when
// it has read the earlier ones. A turn does not wait for the client, so a distant or silent client
// delays no other.
//
// The exception is a client that has to send its hello again (first_bytes.h). The signature follows
// its second hello, at a time that the client chooses. So only a few such handshakes are open at
// once. Tenure's own clients and members are not of this kind.
#ifndef TENURE_TRANSPORT_NET_HANDSHAKE_QUEUE_H_
#define TENURE_TRANSPORT_NET_HANDSHAKE_QUEUE_H_

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace tenure::grpc_transport {

// Owns no socket. Used on one thread.
class HandshakeQueue {
 public:
  // The most hellos that gRPC has and has not read, and the most open handshakes with two hellos.
  static constexpr std::size_t kUnreadMax = 2;
  static constexpr std::size_t kUnsignedMax = 16;

  struct Sockets {
    int handed = -1;   // the one for gRPC
    int watched = -1;  // its duplicate
  };

  // Queues a connection from the IP address `host`. Its ClientHello is whole and unread.
  void Add(Sockets sockets, const std::string& host, bool two_hellos);
  // Call before the duplicate is closed, also if it is not in the queue.
  void Remove(int watched);
  // The socket to give to gRPC now, if any. While not empty(), ask every millisecond.
  //
  // The hosts take turns. Of each host, the oldest and the newest connection alternate. So a member
  // that connects during a burst does not wait for the burst, and neither does the burst starve.
  std::optional<int> Next();
  bool empty() const { return lines_.empty(); }

 private:
  using Key = std::pair<bool, std::string>;  // two hellos, and the host
  struct Line {
    std::deque<Sockets> waiting;
    bool newest_next = false;
  };

  // Forgets the handshakes that are past their signature. Returns how many others are unread.
  std::size_t CountUnread();

  std::map<Key, Line> lines_;
  std::unordered_map<int, Key> keys_;  // of all that wait, by duplicate
  Key served_;                         // the line that had the last turn
  std::vector<int> unsigned_;          // the duplicates of those that had their turn
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_NET_HANDSHAKE_QUEUE_H_
