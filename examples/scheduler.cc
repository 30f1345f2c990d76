// A scheduler with any number of copies, of which one at a time schedules.
//
//   scheduler tenure://127.0.0.1:7401,... jobs LEDGER host-1      (and host-2, and host-3)
//
// Each round adds a line to LEDGER: its number, the leader's term, and the leader's name. A new
// leader continues with the next number. A copy that was paused past its lease notices the loss
// when it wakes. If it writes before it checks, LEDGER has seen a higher term and refuses the line.
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <unistd.h>

#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "tenure/tenure.h"

namespace {

// A resource that only the leader may write. It checks fencing tokens, as every such resource
// should: it refuses terms below that of its last line.
class Ledger {
 public:
  explicit Ledger(std::string path) : path_(std::move(path)) {}

  // Appends the line of the next round, and returns the round's number. Fails if the last line has
  // a higher term than `term`.
  absl::StatusOr<std::int64_t> NextRound(tenure::Revision term, const std::string& who) const {
    const int file = open(path_.c_str(), O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    if (file < 0 || flock(file, LOCK_EX) != 0) {  // closing the file unlocks it
      return absl::UnavailableError("cannot open " + path_);
    }
    std::string text;
    char buffer[4096];
    for (ssize_t size = 0; (size = read(file, buffer, sizeof(buffer))) > 0;) {
      text.append(buffer, static_cast<std::size_t>(size));
    }
    const std::size_t end = text.size() < 2 ? std::string::npos : text.rfind('\n', text.size() - 2);
    const std::string last = end == std::string::npos ? text : text.substr(end + 1);
    std::int64_t round = 0;
    tenure::Revision seen = 0;
    std::sscanf(last.c_str(), "%" SCNd64 " %" SCNu64, &round, &seen);
    tenure::FencingGate gate(seen);
    absl::Status status = gate.Admit(term);
    if (status.ok()) {
      const std::string line =
          std::to_string(round + 1) + " " + std::to_string(term) + " " + who + "\n";
      if (write(file, line.data(), line.size()) != static_cast<ssize_t>(line.size())) {
        status = absl::DataLossError("cannot write to " + path_);
      }
    }
    close(file);
    if (!status.ok()) return status;
    return round + 1;
  }

 private:
  const std::string path_;
};

absl::Status Schedule(const tenure::Coordinator& coordinator, const std::string& election,
                      const Ledger& ledger, const std::string& who, std::stop_token stop) {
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
  const Ledger ledger(argv[3]);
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
