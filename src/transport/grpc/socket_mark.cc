#include "transport/grpc/socket_mark.h"

#include <linux/tcp.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstring>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/host_port.h"
#include "transport/net/peer_name.h"
#include "transport/net/resolver.h"

namespace tenure::net {
namespace {

// Channels that connect at the same time get different marks.
int NextMarkMs() {
  static constexpr std::array kMarksMs = {7,  11, 13, 17, 19, 23, 29, 31, 37, 41, 43,
                                          47, 53, 59, 61, 67, 71, 73, 79, 83, 89, 97};
  static std::atomic<std::size_t> next = 0;
  return kMarksMs[next.fetch_add(1, std::memory_order_relaxed) % kMarksMs.size()];
}

// What RemoteOf() gives for a socket that is connected to `target`.
std::optional<std::string> RemoteOfTarget(const std::string& target) {
  addrinfo hints = {};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string port(HostPort(target).port);
  if (getaddrinfo(HostOf(target).c_str(), port.c_str(), &hints, &found) != 0) return std::nullopt;
  sockaddr_storage address = {};
  std::memcpy(&address, found->ai_addr, found->ai_addrlen);
  freeaddrinfo(found);
  return RemoteOf(address);
}

}  // namespace

SocketMark::SocketMark(std::string target, int timeout_ms)
    : target_(std::move(target)), timeout_ms_(timeout_ms + NextMarkMs()) {}

bool SocketMark::IsOn(int descriptor) const {
  int timeout_ms = 0;
  socklen_t size = sizeof(timeout_ms);
  return getsockopt(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, &size) == 0 &&
         timeout_ms == timeout_ms_ && RemoteOf(descriptor) == RemoteOfTarget(target_);
}

void SocketMark::Examine(int descriptor) {
  if (!IsOn(descriptor)) return;
  // Another thread may reuse the number. So the check counts only between two equal identities.
  const SocketId id = SocketId::Of(descriptor);
  if (!IsOn(descriptor) || SocketId::Of(descriptor) != id || IsDroppedOnFork(id)) return;
  ++fits_;
  last_fit_ = id;
}

bool SocketMark::SearchOn() {
  constexpr int kFilesPerCall = 256;
  if (open_files_ == nullptr) {
    fits_ = 0;
    open_files_.reset(opendir("/proc/thread-self/fd"));
  }
  for (int i = 0; i < kFilesPerCall && open_files_ != nullptr; ++i) {
    const dirent* const entry = readdir(open_files_.get());
    if (entry == nullptr) {
      open_files_ = nullptr;
    } else if (int descriptor = 0; absl::SimpleAtoi(entry->d_name, &descriptor)) {
      Examine(descriptor);
    }
  }
  return open_files_ == nullptr;
}

}  // namespace tenure::net
