// Limits how many TLS handshakes gRPC works on at once.
//
// gRPC answers a ClientHello on the member's loop, with a signature that costs 7 ms for an RSA key
// of 4096 bits. Hundreds at once would stop the heartbeats. So gRPC gets the next socket only when
// it has read the earlier hellos. The queue does not wait for a client's answer, so a distant or
// silent client cannot delay other clients.
//
// The exception is a client that has to send its hello again (first_bytes.h). The signature follows
// its second hello, at a time that the client chooses. So only a few such handshakes are open at
// once. Tenure's own clients and members need only one hello.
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
  // kUnreadMax: how many sockets gRPC may have whose ClientHello it has not read yet. kUnsignedMax:
  // a handshake with two hellos begins only while fewer handshakes await the server's signature.
  static constexpr std::size_t kUnreadMax = 2;
  static constexpr std::size_t kUnsignedMax = 16;

  struct Sockets {
    int for_grpc = -1;   // the socket for gRPC
    int duplicate = -1;  // its duplicate
  };

  // Queues a connection from the IP address `host`. Its ClientHello is complete and unread.
  void Add(Sockets sockets, const std::string& host, bool two_hellos);
  // Call before the duplicate is closed, even if the connection is not queued.
  void Remove(int duplicate);
  // The socket to give to gRPC now, if any. While not empty(), ask every millisecond.
  //
  // Hosts are served round-robin. Within a host, the oldest and the newest connection alternate. So
  // a member that connects during a burst is served soon, and the burst still makes progress.
  std::optional<int> Next();
  bool empty() const { return queues_.empty(); }

 private:
  using Key = std::pair<bool, std::string>;  // whether the client needs two hellos, and its host
  struct HostQueue {
    std::deque<Sockets> waiting;
    bool newest_next = false;
  };

  // Removes signed handshakes and closed connections from `unsigned_`. Returns how many of the
  // remaining sockets have bytes that gRPC has not read.
  std::size_t CountUnread();

  std::map<Key, HostQueue> queues_;
  std::unordered_map<int, Key> keys_;  // of all queued connections, by duplicate
  Key served_;                         // the queue that was served last
  std::vector<int> unsigned_;  // duplicates of the sockets whose handshake gRPC has yet to sign
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_NET_HANDSHAKE_QUEUE_H_
