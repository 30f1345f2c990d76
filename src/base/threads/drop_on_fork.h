// Connections that forked children do not keep. A child would hide its parent's death from the
// other end.
//
// Any code may close such a socket, such as gRPC's library, and the host may then reuse its number.
// So a child *drops* the socket only if the number still refers to it. The child puts an
// unconnected socket in its place, so that a later close() by the number's owner hits no other
// file.
//
// All functions are thread-safe, and take no lock. The host's own handlers of fork() may wait for a
// Loop, so a Loop must never wait for a fork.
#ifndef TENURE_BASE_THREADS_DROP_ON_FORK_H_
#define TENURE_BASE_THREADS_DROP_ON_FORK_H_

#include <cstdint>

namespace tenure {

struct SocketId {
  // What `descriptor` refers to now.
  static SocketId Of(int descriptor);
  friend bool operator==(const SocketId&, const SocketId&) = default;

  int descriptor = -1;
  // SO_COOKIE, which the kernel never gives to another socket (bpf_get_socket_cookie in
  // bpf-helpers(7)). 0 if the descriptor is no socket.
  std::uint64_t cookie = 0;
};

// Every child forked from now on drops that new socket. Returns `descriptor`. For -1, it leaves
// errno as it is.
int DropOnFork(int descriptor);

}  // namespace tenure

#endif  // TENURE_BASE_THREADS_DROP_ON_FORK_H_
