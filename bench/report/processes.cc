#include "bench/report/processes.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <random>
#include <sstream>
#include <utility>

namespace tenure::bench {
namespace {

constexpr int kStopMs = 5000;

// An in-memory file that collects the servers' standard error. It is printed only if something
// fails.
int ServersLog() {
  static const int file = memfd_create("servers", MFD_CLOEXEC);
  return file;
}

[[noreturn]] void Fail(const std::string& what) {
  char buffer[4096];
  ssize_t n = 0;
  for (off_t at = 0; (n = pread(ServersLog(), buffer, sizeof buffer, at)) > 0; at += n)
    std::fwrite(buffer, 1, static_cast<std::size_t>(n), stderr);
  std::fprintf(stderr, "tenure_bench: %s\n", what.c_str());
  std::exit(1);
}

struct Child {
  pid_t pid;
  int output;
};

// `log` receives the child's standard error. With -1 the child inherits this process's.
Child Spawn(const std::vector<std::string>& command, int log = -1) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) Fail("cannot create a pipe");
  std::vector<char*> argv;
  for (const std::string& word : command) argv.push_back(const_cast<char*>(word.c_str()));
  argv.push_back(nullptr);
  const pid_t parent = getpid();
  const pid_t pid = fork();
  if (pid < 0) Fail("cannot start a process");
  if (pid == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(1);
    dup2(ends[1], STDOUT_FILENO);
    if (log >= 0) dup2(log, STDERR_FILENO);
    execv(argv[0], argv.data());
    _exit(127);
  }
  close(ends[1]);
  return {pid, ends[0]};
}

// Returns the output of `child`, which runs `command`, when it has ended.
std::string Collect(const Child& child, const std::vector<std::string>& command,
                    std::chrono::seconds limit, double* cpu_seconds) {
  const auto deadline = std::chrono::steady_clock::now() + limit;
  std::string output;
  while (true) {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    pollfd ready{.fd = child.output, .events = POLLIN, .revents = 0};
    if (left.count() <= 0 || poll(&ready, 1, static_cast<int>(left.count())) == 0) {
      kill(child.pid, SIGKILL);
      waitpid(child.pid, nullptr, 0);
      Fail(command[0] + " did not end within " + std::to_string(limit.count()) + " s");
    }
    char buffer[4096];
    const ssize_t n = read(child.output, buffer, sizeof buffer);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) break;
    output.append(buffer, static_cast<std::size_t>(n));
  }
  close(child.output);
  int status = 0;
  rusage used{};
  wait4(child.pid, &status, 0, &used);
  if (cpu_seconds != nullptr) {
    for (const timeval& time : {used.ru_utime, used.ru_stime})
      *cpu_seconds += static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  }
  if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) Fail(command[0] + " failed");
  return output;
}

}  // namespace

Server::Server(const std::vector<std::string>& command) {
  const Child child = Spawn(command, ServersLog());
  pid_ = child.pid;
  output_ = child.output;
}

Server::Server(Server&& other) noexcept
    : pid_(std::exchange(other.pid_, -1)), output_(std::exchange(other.output_, -1)) {}

Server& Server::operator=(Server&& other) noexcept {
  std::swap(pid_, other.pid_);
  std::swap(output_, other.output_);
  return *this;
}

void Server::Kill() {
  kill(pid_, SIGKILL);
  waitpid(std::exchange(pid_, -1), nullptr, 0);
  close(output_);
}

Server::~Server() {
  if (pid_ <= 0) return;
  const int handle = static_cast<int>(syscall(SYS_pidfd_open, pid_, 0));
  kill(pid_, SIGTERM);
  pollfd ended{.fd = handle, .events = POLLIN, .revents = 0};
  if (handle < 0 || poll(&ended, 1, kStopMs) != 1) kill(pid_, SIGKILL);
  waitpid(pid_, nullptr, 0);
  if (handle >= 0) close(handle);
  close(output_);
}

std::string Server::ReadLine() {
  std::string line;
  char c = 0;
  while (read(output_, &c, 1) == 1 && c != '\n') line += c;
  return line;
}

// Adds the fields 14 and 15 of /proc/PID/stat, utime and stime (proc(5)).
double Server::CpuSeconds() const {
  std::ifstream stat("/proc/" + std::to_string(pid_) + "/stat");
  std::string text((std::istreambuf_iterator<char>(stat)), {});
  std::istringstream fields(text.substr(text.rfind(')') + 1));
  std::string skipped;
  for (int field = 3; field < 14; ++field) fields >> skipped;
  double user = 0;
  double system = 0;
  fields >> user >> system;
  return (user + system) / static_cast<double>(sysconf(_SC_CLK_TCK));
}

std::string Run(const std::vector<std::string>& command, std::chrono::seconds limit,
                double* cpu_seconds) {
  return Collect(Spawn(command), command, limit, cpu_seconds);
}

std::vector<std::string> RunCopies(int copies, const std::vector<std::string>& command,
                                   std::chrono::seconds limit, double* cpu_seconds) {
  std::vector<Child> children;
  for (int i = 0; i < copies; ++i) children.push_back(Spawn(command));
  std::vector<std::string> outputs;
  for (const Child& child : children)
    outputs.push_back(Collect(child, command, limit, cpu_seconds));
  return outputs;
}

int FreePort() {
  static std::mt19937 random{std::random_device()()};
  while (true) {
    const int port = std::uniform_int_distribution<int>(10'000, 32'000)(random);
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons(static_cast<std::uint16_t>(port));
    if (fd < 0) Fail("cannot create a socket");
    const bool is_free = bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
    close(fd);
    if (is_free) return port;
  }
}

}  // namespace tenure::bench
