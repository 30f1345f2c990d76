// A scheduler with any number of copies, of which one at a time schedules.
//
//   scheduler tenure://127.0.0.1:7401,... jobs LEDGER host-1      (and host-2, and host-3)
//
// Each round adds an entry to the directory LEDGER: its number, the leader's term, and the leader's
// name. `ls -lv LEDGER` shows them. A new leader continues with the next number. A copy that was
// paused past its lease notices the loss when it wakes. If it writes before it checks, LEDGER has
// seen a higher term and refuses the entry.
#include <signal.h>
#include <unistd.h>

#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <stop_token>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "tenure/tenure.h"

namespace {

// A resource that only the leader may write. It checks fencing tokens, as every such resource
// should: it refuses terms below that of its last entry.
//
// An entry is a symbolic link, because making one is atomic and fails if the name exists
// (symlink(2)). So the ledger needs no file lock, with which a paused copy would block the others.
// A new copy finds the fence by reading from entry 1 on, so delete the directory only as a whole.
class Ledger {
 public:
  explicit Ledger(std::filesystem::path directory) : directory_(std::move(directory)) {}

  // Adds the entry of the next round, and returns the round's number. Fails if the last entry has a
  // higher term than `term`.
  absl::StatusOr<std::int64_t> NextRound(tenure::Revision term, const std::string& who) {
    std::error_code error;
    std::filesystem::create_directory(directory_, error);
    while (!error) {
      if (absl::Status status = gate_.Admit(term); !status.ok()) return status;
      const std::filesystem::path next = directory_ / std::to_string(last_round_ + 1);
      std::filesystem::create_symlink(std::to_string(term) + " " + who, next, error);
      if (!error) return ++last_round_;
      if (error != std::errc::file_exists) break;
      // Another copy ran that round. Its term raises the fence, if it is higher.
      const std::string entry = std::filesystem::read_symlink(next, error);
      if (error) break;
      gate_.Admit(std::strtoull(entry.c_str(), nullptr, 10)).IgnoreError();
      ++last_round_;
    }
    return absl::UnavailableError("cannot write to the directory " + directory_.string() + ": " +
                                  error.message());
  }

 private:
  const std::filesystem::path directory_;
  std::int64_t last_round_ = 0;  // the last one that this copy has seen
  tenure::FencingGate gate_;
};

absl::Status Schedule(const tenure::Coordinator& coordinator, const std::string& election,
                      Ledger& ledger, const std::string& who, std::stop_token stop) {
  const auto lead = [&](tenure::Leadership& leadership) {
    std::printf("%s leads in term %" PRIu64 "\n", who.c_str(), leadership.term());
    std::fflush(stdout);
    do {
      const absl::StatusOr<std::int64_t> round = ledger.NextRound(leadership.term(), who);
      if (!round.ok()) {
        std::fprintf(stderr, "%s: %s\n", who.c_str(), round.status().ToString().c_str());
        break;
      }
    } while (!leadership.AwaitStop(absl::Milliseconds(50)));
    std::printf("%s leads no more\n", who.c_str());
    std::fflush(stdout);
  };  // when `lead` returns, Run resigns the leadership
  return coordinator.election(election).Run({.value = who, .cancel = std::move(stop)}, lead);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 5) {
    std::fprintf(stderr, "usage: scheduler AT ELECTION LEDGER WHO [TTL_SECONDS]\n");
    return 64;
  }
  // Blocks the signals before there are threads, because they inherit the signal mask.
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  sigaddset(&ends, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);
  const int ttl_s = argc > 5 ? std::atoi(argv[5]) : 10;
  absl::StatusOr<tenure::Coordinator> coordinator =
      tenure::Open(argv[1], {.session = {.ttl = absl::Seconds(ttl_s)}});
  if (!coordinator.ok()) {
    std::fprintf(stderr, "%s\n", coordinator.status().ToString().c_str());
    return 64;
  }
  Ledger ledger(argv[3]);
  absl::Status result;
  std::jthread scheduling([&](const std::stop_token& stop) {
    result = Schedule(*coordinator, argv[2], ledger, argv[4], stop);
    kill(getpid(), SIGTERM);  // wakes the main thread from sigwait
  });
  int signal = 0;
  sigwait(&ends, &signal);
  scheduling.request_stop();
  scheduling.join();
  if (!result.ok()) std::fprintf(stderr, "%s\n", result.ToString().c_str());
  return result.ok() ? 0 : 1;
}
