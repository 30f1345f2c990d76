// Makes watchdogs for a program that already has threads and sockets.
//
//   tenure ── spawner ─┬─ watchdog ── COMMAND
//                      └─ watchdog ── COMMAND
//
// The spawner is a process that is forked before `tenure` has either. It forks each watchdog, and
// exits when `tenure` closes the connection or dies. COMMAND's standard input is /dev/null.
#ifndef CLI_SUPERVISOR_WATCHDOG_SPAWNER_H_
#define CLI_SUPERVISOR_WATCHDOG_SPAWNER_H_

#include <sys/types.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/descriptor.h"
#include "cli/supervisor/watchdog.h"

namespace tenure::cli {

class WatchdogSpawner {
 public:
  // Call this before the process has threads. It makes this process a subreaper, so the caller must
  // reap the orphans of COMMAND.
  static absl::StatusOr<WatchdogSpawner> Fork(const std::vector<std::string>& command);

  // Blocks while the spawner forks, but gives up after a few seconds. All these watchdogs share one
  // exec_failed().
  absl::StatusOr<std::unique_ptr<Watchdog>> Spawn();
  // Readable once the spawner has died.
  int descriptor() const { return requests_.get(); }

 private:
  WatchdogSpawner(Descriptor requests, std::shared_ptr<volatile int> exec_failed)
      : requests_(std::move(requests)), exec_failed_(std::move(exec_failed)) {}

  Descriptor requests_;
  std::shared_ptr<volatile int> exec_failed_;
};

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_WATCHDOG_SPAWNER_H_
