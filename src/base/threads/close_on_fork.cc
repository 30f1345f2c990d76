#include "base/threads/close_on_fork.h"

#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <mutex>
#include <vector>

namespace tenure {
namespace {

// A descriptor, and the file or socket that it refers to.
struct OpenedFile {
  static OpenedFile At(int descriptor) {
    struct stat status = {};
    fstat(descriptor, &status);
    return {descriptor, status.st_dev, status.st_ino};
  }
  bool operator==(const OpenedFile&) const = default;

  // The host may have closed the descriptor and reused its number, as in an earlier handler of
  // fork().
  void CloseIfStillOurs() const {
    if (At(descriptor) == *this) close(descriptor);
  }

  int descriptor = -1;
  dev_t device = 0;
  ino_t inode = 0;
};

struct Registry {
  Registry() {
    // Locks the mutex around fork(), so that the child gets a consistent list. The child closes all
    // listed descriptors (pthread_atfork(3)).
    pthread_atfork([] { Of().mutex.lock(); }, [] { Of().mutex.unlock(); },
                   [] {
                     for (const OpenedFile& file : Of().files) file.CloseIfStillOurs();
                     Of().files.clear();
                     Of().mutex.unlock();
                   });
  }
  // Never destroyed, because a process may fork while it ends.
  static Registry& Of() {
    static Registry* const registry = new Registry;
    return *registry;
  }

  std::mutex mutex;
  std::vector<OpenedFile> files;
};

}  // namespace

int OpenCloseOnFork(absl::FunctionRef<int()> open) {
  const std::lock_guard<std::mutex> lock(Registry::Of().mutex);
  const int descriptor = open();
  if (descriptor >= 0) Registry::Of().files.push_back(OpenedFile::At(descriptor));
  return descriptor;
}

void CloseCloseOnFork(int descriptor) {
  const std::lock_guard<std::mutex> lock(Registry::Of().mutex);
  const auto has_number = [descriptor](const OpenedFile& file) {
    return file.descriptor == descriptor;
  };
  if (std::erase_if(Registry::Of().files, has_number) > 0) close(descriptor);
}

}  // namespace tenure
