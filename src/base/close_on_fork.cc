#include "base/close_on_fork.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <mutex>
#include <vector>

namespace tenure {
namespace {

struct Registry {
  // Locks the mutexes around fork(), so that the child gets consistent lists (pthread_atfork(3)).
  Registry() {
    pthread_atfork([] { Of().Lock(); }, [] { Of().Unlock(); }, [] { Of().InChild(); });
  }
  // Never destroyed, because a process may fork while it ends.
  static Registry& Of() {
    static Registry* const registry = new Registry;
    return *registry;
  }

  void Lock() {
    mutex.lock();
    sockets_mutex.lock();
  }
  void Unlock() {
    sockets_mutex.unlock();
    mutex.unlock();
  }

  // Allocates nothing, and makes only the system calls of signal-safety(7). It never calls
  // shutdown(), which would end the parent's connection too.
  void InChild() {
    const int error = errno;
    for (const int descriptor : descriptors) close(descriptor);
    descriptors.clear();
    DropSockets();
    Unlock();
    errno = error;
  }

  // The child has one thread, so no number changes between its check and its replacement.
  void DropSockets() {
    for (const SocketId& recorded : sockets) {
      if (recorded.cookie == 0 || SocketId::Of(recorded.descriptor) != recorded) continue;
      close(recorded.descriptor);  // first, because the process may be at its limit of open files
      const int unconnected = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
      if (unconnected < 0 || unconnected == recorded.descriptor) continue;
      fcntl(unconnected, F_DUPFD_CLOEXEC, recorded.descriptor);
      close(unconnected);
    }
    sockets.clear();
  }

  // The caller holds `sockets_mutex`.
  void Record(SocketId id) {
    if (id.cookie == 0) return;
    const auto index = static_cast<std::size_t>(id.descriptor);
    if (index >= sockets.size()) sockets.resize(index + 1);
    sockets[index] = id;
  }

  std::mutex mutex;
  std::vector<int> descriptors;
  // A Loop takes this mutex. It cannot take the other, whose holder may wait for a disk.
  std::mutex sockets_mutex;
  // The last socket that was recorded at each number. So the limit of open files bounds the size.
  std::vector<SocketId> sockets;
};

// Registers the handlers when the library is loaded. A fork during a later first use would leave
// the child waiting for ever in Registry::Of().
[[maybe_unused]] const Registry& kRegistryAtLoad = Registry::Of();

}  // namespace

int OpenCloseOnFork(absl::FunctionRef<int()> open) {
  const std::lock_guard<std::mutex> lock(Registry::Of().mutex);
  const int descriptor = open();
  if (descriptor >= 0) Registry::Of().descriptors.push_back(descriptor);
  return descriptor;
}

void CloseCloseOnFork(int descriptor) {
  const std::lock_guard<std::mutex> lock(Registry::Of().mutex);
  if (std::erase(Registry::Of().descriptors, descriptor) > 0) close(descriptor);
}

SocketId SocketId::Of(int descriptor) {
  SocketId id = {.descriptor = descriptor};
  socklen_t size = sizeof(id.cookie);
  getsockopt(descriptor, SOL_SOCKET, SO_COOKIE, &id.cookie, &size);
  return id;
}

int OpenDropOnFork(absl::FunctionRef<int()> open) {
  const std::lock_guard<std::mutex> lock(Registry::Of().sockets_mutex);
  const int descriptor = open();
  if (descriptor >= 0) Registry::Of().Record(SocketId::Of(descriptor));
  return descriptor;
}

void DropOnFork(SocketId socket) {
  const std::lock_guard<std::mutex> lock(Registry::Of().sockets_mutex);
  // A socket that is closed by now must not replace the record of its successor.
  if (SocketId::Of(socket.descriptor) == socket) Registry::Of().Record(socket);
}

bool IsDroppedOnFork(SocketId socket) {
  const std::lock_guard<std::mutex> lock(Registry::Of().sockets_mutex);
  const auto index = static_cast<std::size_t>(socket.descriptor);
  return index < Registry::Of().sockets.size() && Registry::Of().sockets[index] == socket;
}

}  // namespace tenure
