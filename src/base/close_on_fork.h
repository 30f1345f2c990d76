// File descriptors that are closed in forked children. fork() copies all descriptors, and a
// flock(2) lock, a listening port or a connection is in use as long as one copy is open. Linux has
// no O_CLOFORK (POSIX.1-2024).
#ifndef TENURE_BASE_CLOSE_ON_FORK_H_
#define TENURE_BASE_CLOSE_ON_FORK_H_

#include <cstdint>

#include "absl/functional/function_ref.h"

namespace tenure {

// Calls `open` and returns its result. Every child forked from now on closes that descriptor.
// fork() blocks while `open` runs, so `open` must be brief and must not fork.
int OpenCloseOnFork(absl::FunctionRef<int()> open);
// Closes a descriptor from OpenCloseOnFork(). Does nothing for -1. In a forked child it also does
// nothing for a descriptor of the parent: that was closed at the fork, and its number may be
// reused.
void CloseCloseOnFork(int descriptor);

// ---- Sockets that any code may close, such as gRPC's library
//
// The host may reuse the number of such a socket at any time. So a child *drops* the socket only if
// the number still refers to it. The child puts an unconnected socket in its place, so that a later
// close() by the number's owner hits no other file.

struct SocketId {
  // What `descriptor` refers to now.
  static SocketId Of(int descriptor);
  friend bool operator==(const SocketId&, const SocketId&) = default;

  int descriptor = -1;
  // SO_COOKIE, which the kernel never gives to another socket (bpf_get_socket_cookie in
  // bpf-helpers(7)). 0 if the descriptor is no socket.
  std::uint64_t cookie = 0;
};

// Calls `open`, and returns its result and its errno. Every child forked from now on drops that
// socket. `open` must neither block nor fork.
int OpenDropOnFork(absl::FunctionRef<int()> open);
// Does that for a socket that is open already.
void DropOnFork(SocketId socket);
bool IsDroppedOnFork(SocketId socket);

}  // namespace tenure

#endif  // TENURE_BASE_CLOSE_ON_FORK_H_
