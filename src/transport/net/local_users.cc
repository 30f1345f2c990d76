// Asks the kernel by sock_diag(7). What this file assumes of its answers is in
// inet_diag_find_one_icsk of Linux's net/ipv4/inet_diag.c.
#include "transport/net/local_users.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <pwd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/read_file.h"
#include "base/text.h"

namespace tenure::net {
namespace {

constexpr char kLocalUsersSetting[] = "local_users (--local-users, TENURE_LOCAL_USERS)";
constexpr __u32 kLoopbackInterface = 1;  // in each network namespace

// The one number that stands for all users outside this user namespace, if there are any
// (user_namespaces(7), Unmapped user and group IDs).
std::optional<uid_t> IdOfOutsiders() {
  const std::string map = ReadFile("/proc/self/uid_map", 64 << 10).value_or("4294967295");
  uid_t id = 0;
  if (absl::StrContains(map, "4294967295") ||
      !absl::SimpleAtoi(ReadFile("/proc/sys/kernel/overflowuid", 64).value_or("65534"), &id)) {
    return std::nullopt;
  }
  return id;
}

void CopyEnd(const sockaddr_storage& end, __be32* address, __be16& port) {
  if (end.ss_family == AF_INET6) {
    const auto& ip = reinterpret_cast<const sockaddr_in6&>(end);
    std::memcpy(address, &ip.sin6_addr, sizeof(ip.sin6_addr));
    port = ip.sin6_port;
  } else {
    const auto& ip = reinterpret_cast<const sockaddr_in&>(end);
    std::memcpy(address, &ip.sin_addr, sizeof(ip.sin_addr));
    port = ip.sin_port;
  }
}

// The user of the open TCP socket that is bound to `own`, and connected to `other`.
std::optional<uid_t> OwnerOfSocket(int netlink, const sockaddr_storage& own,
                                   const sockaddr_storage& other) {
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request = {};
  request.header.nlmsg_len = sizeof(request);
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = own.ss_family;
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.idiag_states = ~0U;
  inet_diag_sockid& id = request.body.id;
  CopyEnd(own, id.idiag_src, id.idiag_sport);
  CopyEnd(other, id.idiag_dst, id.idiag_dport);
  id.idiag_if = kLoopbackInterface;  // also finds a socket that is bound to no interface
  std::ranges::fill(id.idiag_cookie, INET_DIAG_NOCOOKIE);
  if (send(netlink, &request, sizeof(request), MSG_DONTWAIT) != sizeof(request))
    return std::nullopt;

  // The kernel has answered within send(). It drops the attributes that do not fit here.
  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } answer = {};
  if (recv(netlink, &answer, sizeof(answer), MSG_DONTWAIT) != sizeof(answer) ||
      answer.header.nlmsg_type != SOCK_DIAG_BY_FAMILY) {
    return std::nullopt;
  }
  // Without such a connection, the kernel answers with a socket that listens on the same port. A
  // socket that its process has closed shows user 0 and inode 0.
  if (answer.body.id.idiag_dport != id.idiag_dport || answer.body.idiag_inode == 0)
    return std::nullopt;
  return answer.body.idiag_uid;
}

// `get` is getsockname or getpeername.
std::optional<sockaddr_storage> EndOfSocket(int socket, decltype(&getsockname) get) {
  sockaddr_storage end = {};
  socklen_t size = sizeof(end);
  if (get(socket, reinterpret_cast<sockaddr*>(&end), &size) != 0) return std::nullopt;
  return end;
}

}  // namespace

absl::StatusOr<std::vector<uid_t>> IdsOfUsers(const std::vector<std::string>& users) {
  std::vector<uid_t> ids;
  for (const std::string& user : users) {
    if (absl::SimpleAtoi(user, &ids.emplace_back())) continue;
    std::vector<char> texts(16 << 10);
    passwd entry = {};
    passwd* found = nullptr;
    if (getpwnam_r(user.c_str(), &entry, texts.data(), texts.size(), &found) != 0 ||
        found == nullptr) {
      return absl::InvalidArgumentError(absl::StrCat("local_users: this machine has no user '",
                                                     Shown(user), "': give a name or a number"));
    }
    ids.back() = found->pw_uid;
  }
  return ids;
}

std::unique_ptr<LocalUsers> LocalUsers::Open(int listening, std::vector<uid_t> further) {
  Descriptor netlink(
      AboveStandardStreams(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)));
  const std::optional<sockaddr_storage> own = EndOfSocket(listening, getsockname);
  if (!netlink.open() || !own.has_value()) return nullptr;
  if (!OwnerOfSocket(netlink.get(), *own, {.ss_family = own->ss_family})) return nullptr;
  const std::optional<uid_t> outsiders = IdOfOutsiders();
  if (outsiders == geteuid()) return nullptr;
  return std::unique_ptr<LocalUsers>(
      new LocalUsers(std::move(netlink), std::move(further), outsiders));
}

LogRecord LocalUsers::Unchecked(const std::string& address) {
  return {.level = LogRecord::Level::kWarning,
          .message = absl::StrCat("admits every user of this machine on ", address,
                                  ", because the kernel does not tell who connects (sock_diag)"),
          .fields = {{"event", "local_users_unchecked"}, {"address", address}}};
}

absl::Status LocalUsers::Check(int accepted) const {
  const std::optional<sockaddr_storage> own = EndOfSocket(accepted, getsockname);
  const std::optional<sockaddr_storage> other = EndOfSocket(accepted, getpeername);
  const std::optional<uid_t> user = own.has_value() && other.has_value()
                                        ? OwnerOfSocket(netlink_.get(), *other, *own)
                                        : std::nullopt;
  if (!user.has_value()) {
    return absl::PermissionDeniedError(absl::StrCat(
        "this port admits only its own user, root and ", kLocalUsersSetting,
        ", and no process of this machine has the connection open: use a secret or certificates"));
  }
  if (*user == 0 || *user == geteuid() || std::ranges::contains(further_, *user))
    return absl::OkStatus();
  if (user == outsiders_) {
    return absl::PermissionDeniedError(absl::StrCat(
        "the caller is outside the member's user namespace: use a secret, because the user ", *user,
        " in ", kLocalUsersSetting, " would admit all such callers"));
  }
  return absl::PermissionDeniedError(
      absl::StrCat("this port admits only its own user and root: add the user ", *user,
                   " to the member's ", kLocalUsersSetting));
}

}  // namespace tenure::net
