#include "base/start_thread.h"

#include <signal.h>

#include <mutex>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace tenure {

absl::Status StartThread(std::thread* thread, absl::AnyInvocable<void() &&> main) {
  try {
    *thread = std::thread(std::move(main));
  } catch (const std::system_error& error) {
    return absl::ResourceExhaustedError(
        absl::StrCat("cannot start a thread: ", error.code().message(),
                     "; raise the limit of processes (ulimit -u, TasksMax=, pids.max) or of "
                     "memory (ulimit -v)"));
  }
  return absl::OkStatus();
}

absl::Status StartDetachedThread(absl::AnyInvocable<void() &&> main) {
  std::thread thread;
  absl::Status started = StartThread(&thread, std::move(main));
  if (started.ok()) thread.detach();
  return started;
}

absl::StatusOr<std::thread> StartThreadFor(absl::string_view purpose,
                                           absl::AnyInvocable<void() &&> main) {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &before);
  std::thread thread;
  const absl::Status started = StartThread(&thread, std::move(main));
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (!started.ok()) return absl::UnavailableError(absl::StrCat(purpose, ": ", started.message()));
  return thread;
}

absl::Status CheckRoomForThreads(int count) {
  std::mutex held;  // keeps all threads alive until the last one has started
  std::vector<std::thread> threads(count);
  absl::Status room;
  {
    const std::lock_guard lock(held);
    for (std::thread& thread : threads) {
      if (room.ok()) room = StartThread(&thread, [&held] { const std::lock_guard wait(held); });
    }
  }
  for (std::thread& thread : threads) {
    if (thread.joinable()) thread.join();
  }
  return room;
}

}  // namespace tenure
