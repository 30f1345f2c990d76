// Child processes of a benchmark. They always end with the benchmark, even if it is killed.
#ifndef TENURE_BENCH_REPORT_PROCESSES_H_
#define TENURE_BENCH_REPORT_PROCESSES_H_

#include <sys/types.h>

#include <chrono>
#include <string>
#include <vector>

namespace tenure::bench {

// A program that runs until this object is destroyed (SIGTERM, then SIGKILL) or this process dies.
class Server {
 public:
  // Starts `command`. ReadLine reads its standard output. Ends this process with a line on standard
  // error if the pipe or the child process cannot be created.
  explicit Server(const std::vector<std::string>& command);
  Server(Server&&) noexcept;
  Server& operator=(Server&& other) noexcept;
  ~Server();

  // The next line that the program prints. Empty if the program has ended.
  std::string ReadLine();
  // Ends the program at once with SIGKILL.
  void Kill();
  // The CPU time that the program has used.
  double CpuSeconds() const;
  pid_t pid() const { return pid_; }

 private:
  pid_t pid_ = -1;
  int output_ = -1;
};

// Runs a program to its end, and returns its output. Adds the program's CPU time to `cpu_seconds`.
// If the program fails or takes longer than `limit`, this process prints the servers' messages and
// an error, and exits.
std::string Run(const std::vector<std::string>& command, std::chrono::seconds limit,
                double* cpu_seconds = nullptr);
// The same for several copies of the program at once. Each output must fit into a pipe.
std::vector<std::string> RunCopies(int copies, const std::vector<std::string>& command,
                                   std::chrono::seconds limit, double* cpu_seconds);

// A loopback port that was free a moment ago, below the range of ephemeral ports.
int FreePort();

}  // namespace tenure::bench

#endif  // TENURE_BENCH_REPORT_PROCESSES_H_
