// Finds the socket that gRPC's library has opened for a channel, so that forked children drop it.
//
// gRPC's public API neither shows that socket, nor takes one of ours for TLS. But gRPC sets the
// socket's TCP_USER_TIMEOUT to the channel's keep-alive timeout (grpc/proposal, A18). So each
// channel gets an unusual timeout, such as 5,037 ms, as its *mark*.
//
// A connected channel's socket has that mark and the channel's remote address. If only one socket
// has both, it is therefore the channel's. If several have both, one may be the host's, and
// children keep them all.
#ifndef TENURE_TRANSPORT_GRPC_SOCKET_MARK_H_
#define TENURE_TRANSPORT_GRPC_SOCKET_MARK_H_

#include <optional>
#include <string>

#include "base/close_on_fork.h"

namespace tenure::net {

class SocketMark {
 public:
  SocketMark() = default;
  // `target` is an IP address with its port. The mark adds less than 100 ms to `timeout_ms`.
  SocketMark(std::string target, int timeout_ms);

  // The channel's keep-alive timeout.
  int timeout_ms() const { return timeout_ms_; }

  // Call when the channel has connected. Skips sockets that children drop already. Nullopt unless
  // exactly one socket fits, and without /proc. Costs a system call for each open file.
  std::optional<SocketId> Find() const;

 private:
  bool IsOn(int descriptor) const;

  std::string target_;
  int timeout_ms_ = 0;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_GRPC_SOCKET_MARK_H_
