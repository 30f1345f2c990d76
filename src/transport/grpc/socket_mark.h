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

#include <dirent.h>

#include <memory>
#include <optional>
#include <string>

#include "base/threads/drop_on_fork.h"

namespace tenure::net {

class SocketMark {
 public:
  SocketMark() = default;
  // `target` is an IP address with its port. The mark adds less than 100 ms to `timeout_ms`.
  SocketMark(std::string target, int timeout_ms);

  // The channel's keep-alive timeout.
  int timeout_ms() const { return timeout_ms_; }

  // When the channel has connected, call this until it returns true. Each call looks at a few
  // hundred open files, so that a host with many of them does not stall the Loop.
  bool SearchOn();
  // The result of the last search, which skips sockets that children drop already. Nullopt unless
  // exactly one socket fits, and without /proc.
  std::optional<SocketId> found() const { return fits_ == 1 ? last_fit_ : std::nullopt; }

 private:
  struct CloseDirectory {
    void operator()(DIR* directory) const { closedir(directory); }
  };

  bool IsOn(int descriptor) const;
  void Examine(int descriptor);

  std::string target_;
  int timeout_ms_ = 0;
  std::unique_ptr<DIR, CloseDirectory> open_files_;  // null between searches
  int fits_ = 0;
  std::optional<SocketId> last_fit_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_GRPC_SOCKET_MARK_H_
