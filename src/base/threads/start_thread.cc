#include "base/threads/start_thread.h"

#include <pthread.h>
#include <signal.h>

#include <mutex>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/require.h"

namespace tenure {

absl::Status StartThread(const char* name, std::thread* thread,
                         absl::AnyInvocable<void() &&> main) {
  std::string shown = absl::StrCat("tenure-", name);
  Require(shown.size() < 16, "the name of a thread fits (pthread_setname_np(3))");
  try {
    *thread = std::thread([shown = std::move(shown), main = std::move(main)]() mutable {
      pthread_setname_np(pthread_self(), shown.c_str());
      std::move(main)();
    });
  } catch (const std::system_error& error) {
    return absl::ResourceExhaustedError(
        absl::StrCat("cannot start a thread: ", error.code().message(),
                     "; raise the limit of processes (ulimit -u, TasksMax=, pids.max) or of "
                     "memory (ulimit -v)"));
  }
  return absl::OkStatus();
}

absl::Status StartDetachedThread(const char* name, absl::AnyInvocable<void() &&> main) {
  std::thread thread;
  absl::Status started = StartThread(name, &thread, std::move(main));
  if (started.ok()) thread.detach();
  return started;
}

absl::StatusOr<std::thread> StartThreadFor(const char* name, absl::string_view purpose,
                                           absl::AnyInvocable<void() &&> main) {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &before);
  std::thread thread;
  const absl::Status started = StartThread(name, &thread, std::move(main));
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
      if (room.ok())
        room = StartThread("probe", &thread, [&held] { const std::lock_guard wait(held); });
    }
  }
  for (std::thread& thread : threads) {
    if (thread.joinable()) thread.join();
  }
  return room;
}

}  // namespace tenure
