#include "bench/compare/loopback.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <random>
#include <set>
#include <sstream>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "bench/compare/process.h"

namespace tenure::bench {
namespace {

// Opens a socket, and applies bind or connect to it. Returns -1 if that fails.
int OpenAt(int port, int (*attach)(int, const sockaddr*, socklen_t)) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) Abort("cannot create a socket");
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  if (attach(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0) return fd;
  close(fd);
  return -1;
}

}  // namespace

std::string FreeAddress() {
  // Counts upwards, so that two calls differ although no server has bound the first port yet.
  static unsigned next = std::random_device()();
  while (true) {
    const int port = 10'000 + static_cast<int>(next++ % 22'000);
    const int fd = OpenAt(port, bind);
    if (fd < 0) continue;
    close(fd);
    return "127.0.0.1:" + std::to_string(port);
  }
}

int PortOf(const std::string& address) { return std::stoi(address.substr(address.rfind(':') + 1)); }

std::string FreeCluster() {
  return "n1=" + FreeAddress() + ",n2=" + FreeAddress() + ",n3=" + FreeAddress();
}

int ListenAt(const std::string& address) {
  const int fd = OpenAt(PortOf(address), bind);
  if (fd < 0 || listen(fd, SOMAXCONN) != 0) Abort("cannot listen at " + address);
  return fd;
}

int ConnectTo(const std::string& address) { return OpenAt(PortOf(address), connect); }

// https://docs.kernel.org/networking/proc_net_tcp.html describes the tables.
bool HasConnection(pid_t process, int local_port, int remote_port) {
  std::set<std::string> descriptors;
  std::error_code ended;
  for (const auto& link :
       std::filesystem::directory_iterator(absl::StrCat("/proc/", process, "/fd"), ended))
    descriptors.insert(std::filesystem::read_symlink(link, ended));
  for (const char* const table : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream file(table);
    for (std::string line; std::getline(file, line);) {
      const std::vector<std::string> fields = absl::StrSplit(line, ' ', absl::SkipEmpty());
      if (fields.at(1).ends_with(absl::StrFormat(":%04X", local_port)) &&
          fields.at(2).ends_with(absl::StrFormat(":%04X", remote_port)) &&
          descriptors.contains("socket:[" + fields.at(9) + "]"))
        return true;
    }
  }
  return false;
}

std::string Ask(const std::string& address, const std::string& request, int limit_ms) {
  const int fd = ConnectTo(address);
  if (fd < 0) return "";
  const timeval limit{.tv_sec = limit_ms / 1000, .tv_usec = limit_ms % 1000 * 1000L};
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  send(fd, request.data(), request.size(), MSG_NOSIGNAL);
  std::string answer;
  char buffer[4096];
  for (ssize_t n = 0; (n = read(fd, buffer, sizeof buffer)) > 0;)
    answer.append(buffer, static_cast<std::size_t>(n));
  close(fd);
  return answer;
}

// https://docs.kernel.org/networking/snmp_counter.html describes the counter. The file has pairs of
// lines: names, and their values.
std::uint64_t TcpMessagesSent() {
  std::ifstream file("/proc/net/netstat");
  for (std::string first, second; std::getline(file, first) && std::getline(file, second);) {
    std::istringstream names(first);
    std::istringstream values(second);
    for (std::string name, value; names >> name && values >> value;) {
      if (name == "TCPOrigDataSent") return std::stoull(value);
    }
  }
  Abort("/proc/net/netstat lacks TCPOrigDataSent; run the benchmark on Linux 3.15 or later");
}

}  // namespace tenure::bench
