#include "base/threads/drop_on_fork.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <memory>

namespace tenure {
namespace {

// The last socket that was recorded at one number.
struct RecordedSocket {
  std::atomic<pid_t> process = 0;
  std::atomic<std::uint64_t> cookie = 0;
};

// Blocks are made on demand, and never freed. Together they cover four times Linux's default limit
// of open files (nr_open in proc_sys_fs(5)).
constexpr int kSocketsPerBlock = 1024;
constexpr int kSocketBlocks = 4096;
using SocketBlock = std::array<RecordedSocket, kSocketsPerBlock>;
constinit std::array<std::atomic<SocketBlock*>, kSocketBlocks> socket_blocks = {};

// Null for a number beyond the table.
RecordedSocket* RecordOfSocket(int descriptor) {
  if (descriptor < 0 || descriptor >= kSocketBlocks * kSocketsPerBlock) return nullptr;
  std::atomic<SocketBlock*>& place = socket_blocks[descriptor / kSocketsPerBlock];
  SocketBlock* block = place.load();
  if (block == nullptr) {
    auto made = std::make_unique<SocketBlock>();
    if (place.compare_exchange_strong(block, made.get())) block = made.release();
  }
  return &(*block)[descriptor % kSocketsPerBlock];
}

int NewUnconnectedSocket() { return socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0); }

// Never calls shutdown(), which would end the parent's connection too.
void DropIfInherited(int descriptor, const RecordedSocket& recorded) {
  const std::uint64_t cookie = recorded.cookie;
  // An earlier handler of the host may have connected in the child already.
  if (cookie == 0 || recorded.process == getpid()) return;
  if (SocketId::Of(descriptor).cookie != cookie) return;
  int unconnected = NewUnconnectedSocket();
  if (unconnected >= 0) {
    dup3(unconnected, descriptor, O_CLOEXEC);
  } else {
    // No number is free. After the close, a thread that an earlier handler has started may take
    // this one, so no dup3() may follow.
    close(descriptor);
    unconnected = NewUnconnectedSocket();
  }
  if (unconnected >= 0 && unconnected != descriptor) close(unconnected);
}

// Runs in the child. It allocates nothing, and makes only plain system calls.
void DropInheritedSockets() {
  const int error = errno;
  for (int number = 0; number < kSocketBlocks; ++number) {
    const SocketBlock* const block = socket_blocks[number];
    if (block == nullptr) continue;
    for (int i = 0; i < kSocketsPerBlock; ++i)
      DropIfInherited(number * kSocketsPerBlock + i, (*block)[i]);
  }
  errno = error;
}

// Registered when the library is loaded, because pthread_atfork waits for a fork that is under way.
[[maybe_unused]] const int kDropsAtFork = pthread_atfork(nullptr, nullptr, DropInheritedSockets);

}  // namespace

SocketId SocketId::Of(int descriptor) {
  SocketId id = {.descriptor = descriptor};
  socklen_t size = sizeof(id.cookie);
  getsockopt(descriptor, SOL_SOCKET, SO_COOKIE, &id.cookie, &size);
  return id;
}

int DropOnFork(int descriptor) {
  if (RecordedSocket* const recorded = RecordOfSocket(descriptor)) {
    recorded->process = getpid();
    recorded->cookie = SocketId::Of(descriptor).cookie;
  }
  return descriptor;
}

}  // namespace tenure
