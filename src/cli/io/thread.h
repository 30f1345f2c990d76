// Starts a thread, and returns a failure as a status.
#ifndef CLI_IO_THREAD_H_
#define CLI_IO_THREAD_H_

#include <signal.h>

#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "base/start_thread.h"

namespace tenure::cli {

// The new thread blocks all signals. So signals go to a Signals object, even one that is created
// later, and never to this thread. Returns kUnavailable if the system allows no more threads.
// `purpose`, such as "the log", is part of that error's message.
template <typename Body>
absl::StatusOr<std::thread> StartThreadFor(absl::string_view purpose, Body body) {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &before);
  std::thread thread;
  const absl::Status started = StartThread(&thread, std::move(body));
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (!started.ok()) return absl::UnavailableError(absl::StrCat(purpose, ": ", started.message()));
  return thread;
}

}  // namespace tenure::cli

#endif  // CLI_IO_THREAD_H_
