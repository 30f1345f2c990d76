#include "bench/compare/zones.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "absl/time/time.h"
#include "bench/compare/loopback.h"

namespace tenure::bench {

struct Zones::Side {
  explicit Side(int opened) : socket(opened) {
    const int on = 1;
    setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }
  Side(const Side&) = delete;
  Side& operator=(const Side&) = delete;
  ~Side() { close(socket); }

  const int socket;
};

Zones::Zones(std::chrono::microseconds round_trip) : delay_(round_trip / 2), doors_(kCount) {
  for (Door& door : doors_) {
    door.inner = FreeAddress();
    door.outer = FreeAddress();
    door.socket = ListenAt(door.outer);
  }
  thread_ = std::thread([this] { Run(); });
}

Zones::~Zones() {
  ends_ = true;
  thread_.join();
  for (const Door& door : doors_) close(door.socket);
}

std::unique_ptr<Process> Zones::Start(int zone, const CommandLine& command) {
  const std::lock_guard lock(mutex_);
  auto process = std::make_unique<Process>(command);
  doors_[zone].resident = process->pid();
  return process;
}

double Zones::CpuSeconds() {
  clockid_t clock = {};
  timespec used = {};
  if (pthread_getcpuclockid(thread_.native_handle(), &clock) != 0 ||
      clock_gettime(clock, &used) != 0)
    Abort("cannot read the relay's CPU time");
  return absl::ToDoubleSeconds(absl::DurationFromTimespec(used));
}

void Zones::Run() {
  prctl(PR_SET_TIMERSLACK, 1);  // by default, a timer may be 50 microseconds late
  constexpr std::chrono::milliseconds kIdleWait(20);
  std::vector<pollfd> sockets;
  while (!ends_) {
    sockets.clear();
    for (const Door& door : doors_) sockets.push_back({door.socket, POLLIN, 0});
    for (const auto& [socket, way] : ways_) sockets.push_back({socket, POLLIN, 0});
    const Clock::duration wait =
        under_way_.empty() ? kIdleWait : under_way_.front().due - Clock::now();
    const timespec limit = absl::ToTimespec(absl::FromChrono(std::max(wait, Clock::duration())));
    ppoll(sockets.data(), sockets.size(), &limit, nullptr);
    for (; !under_way_.empty() && under_way_.front().due <= Clock::now(); under_way_.pop_front())
      Deliver(under_way_.front());
    for (std::size_t i = 0; i < sockets.size(); ++i) {
      if (sockets[i].revents != 0) i < doors_.size() ? Accept(doors_[i]) : Read(sockets[i].fd);
    }
  }
}

void Zones::Accept(Door& door) {
  sockaddr_in caller = {};
  socklen_t length = sizeof caller;
  const int accepted =
      accept4(door.socket, reinterpret_cast<sockaddr*>(&caller), &length, SOCK_CLOEXEC);
  if (accepted < 0) return;
  const auto outside = std::make_shared<Side>(accepted);
  const int connected = ConnectTo(door.inner);
  if (connected < 0) return;  // the server does not listen yet
  const auto inside = std::make_shared<Side>(connected);
  const std::lock_guard lock(mutex_);
  const bool is_delayed = door.resident == 0 ||
                          !HasConnection(door.resident, ntohs(caller.sin_port), PortOf(door.outer));
  ways_[accepted] = {outside, inside, is_delayed};
  ways_[connected] = {inside, outside, is_delayed};
}

void Zones::Read(int socket) {
  char buffer[1 << 16];
  const ssize_t count = recv(socket, buffer, sizeof buffer, 0);
  const Way& way = ways_.at(socket);
  Parcel parcel = {Clock::now() + delay_, way.to,
                   std::string(buffer, static_cast<std::size_t>(std::max<ssize_t>(count, 0)))};
  way.is_delayed ? under_way_.push_back(std::move(parcel)) : Deliver(parcel);
  if (count <= 0) ways_.erase(socket);
}

// A failed write shows as the end of that socket's input.
void Zones::Deliver(const Parcel& parcel) {
  if (parcel.bytes.empty()) {
    shutdown(parcel.to->socket, SHUT_WR);
  } else {
    send(parcel.to->socket, parcel.bytes.data(), parcel.bytes.size(), MSG_NOSIGNAL);
  }
}

}  // namespace tenure::bench
