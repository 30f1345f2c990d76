#include "base/close_on_fork.h"

#include <pthread.h>
#include <unistd.h>

#include <mutex>
#include <vector>

namespace tenure {
namespace {

struct Registry {
  Registry() {
    // Locks the mutex around fork(), so that the child gets a consistent list. The child closes all
    // listed descriptors (pthread_atfork(3)).
    pthread_atfork([] { Of().mutex.lock(); }, [] { Of().mutex.unlock(); },
                   [] {
                     for (const int descriptor : Of().descriptors) close(descriptor);
                     Of().descriptors.clear();
                     Of().mutex.unlock();
                   });
  }
  // Never destroyed, because a process may fork while it ends.
  static Registry& Of() {
    static Registry* const registry = new Registry;
    return *registry;
  }

  std::mutex mutex;
  std::vector<int> descriptors;
};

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

}  // namespace tenure
