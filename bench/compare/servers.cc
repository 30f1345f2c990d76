#include "bench/compare/servers.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "bench/compare/loopback.h"

namespace tenure::bench {

using absl::StrCat;

namespace {

// With sched_autogroup_enabled, each session is a scheduling group (sched(7), "The autogroup
// feature"). The child leads no process group, so setsid(1) does not fork.
CommandLine InGroup(bool own, CommandLine command) {
  if (own) command.insert(command.begin(), "/usr/bin/setsid");
  return command;
}

}  // namespace

std::string RedisProgram() {
  constexpr char kNewest[] = "build/tools/redis/bin/redis-server";
  return std::filesystem::exists(kNewest) ? kNewest : "/usr/bin/redis-server";
}

std::string Servers::AwaitAnswer(const std::vector<std::string>& addresses,
                                 const std::string& request, const std::string& sign) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(2);
  while (std::chrono::steady_clock::now() < deadline) {
    for (const auto& process : processes_) process->RequireRunning();
    for (const std::string& address : addresses) {
      if (Ask(address, request).find(sign) != std::string::npos) return address;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  Abort(StrCat("no server answered '", sign, "' within two minutes"));
}

TenureServers::TenureServers(const Options& options) {
  const std::string cluster = FreeCluster();
  const std::string tls = options.certificates + "/";
  std::vector<std::string> addresses;
  for (const absl::string_view member : absl::StrSplit(cluster, ',')) {
    const absl::string_view name = member.substr(0, member.find('='));
    addresses.emplace_back(member.substr(name.size() + 1));
    CommandLine command = InGroup(options.own_groups, options.prefix);
    command.insert(command.end(), {options.bin + "/tenure", "serve", StrCat("--id=", name),
                                   "--cluster=" + cluster});
    command.insert(command.end(), options.flags.begin(), options.flags.end());
    if (!options.transport.empty()) command.push_back("--transport=" + options.transport);
    if (options.disk) command.push_back(StrCat("--data=", directory(), "/", name));
    if (!options.certificates.empty()) {
      command.insert(command.end(), {StrCat("--tls-cert=", tls, name, ".pem"),
                                     StrCat("--tls-key=", tls, name, ".key"),
                                     StrCat("--tls-ca=", tls, "ca.pem"), "--require-tls"});
    }
    commands_.push_back(command);
    command.emplace_back("--new");
    Start(command);
  }
  std::vector<std::string> query;
  if (!options.transport.empty()) query.push_back("transport=" + options.transport);
  if (!options.certificates.empty()) {
    query.push_back(
        StrCat("tls_cert=", tls, "client.pem&tls_key=", tls, "client.key&tls_ca=", tls, "ca.pem"));
  }
  address_ = StrCat("tenure://", absl::StrJoin(addresses, ","), query.empty() ? "" : "?",
                    absl::StrJoin(query, "&"));
}

RedisServers::RedisServers(Layout layout, bool disk, bool own_groups)
    : disk_(disk), own_groups_(own_groups) {
  address_ = StartOne();
  if (layout == Layout::kIndependent) absl::StrAppend(&address_, ",", StartOne(), ",", StartOne());
  if (layout == Layout::kReplicated) StartReplicas();
}

RedisServers::RedisServers(const Zones& zones, bool disk) : disk_(disk), own_groups_(false) {
  for (int zone = 0; zone < Zones::kCount; ++zone) {
    address_by_zone_.push_back(
        absl::StrJoin({StartOne({}, zones.inner(zone)), zones.outer((zone + 1) % Zones::kCount),
                       zones.outer((zone + 2) % Zones::kCount)},
                      ","));
  }
}

// https://github.com/redis/redis/blob/7.0/redis.conf has the settings.
std::string RedisServers::StartOne(const CommandLine& flags, std::string address) {
  const std::string port = StrCat(PortOf(address));
  const std::string data = StrCat(directory(), "/", port);
  std::filesystem::create_directory(data);
  CommandLine command = {RedisProgram(), "--bind", "127.0.0.1", "--port", port, "--dir", data};
  // No snapshot and no rewrite of the file disturbs the measurement.
  command.insert(command.end(), {"--save", "", "--auto-aof-rewrite-percentage", "0"});
  // A diskless transfer to a new replica would begin only after 5 s.
  command.insert(command.end(), {"--repl-diskless-sync", "no"});
  if (disk_) command.insert(command.end(), {"--appendonly", "yes", "--appendfsync", "always"});
  command.insert(command.end(), flags.begin(), flags.end());
  Start(InGroup(own_groups_, command));
  AwaitAnswer({address}, "PING\r\nQUIT\r\n", "+PONG");
  return address;
}

void RedisServers::StartReplicas() {
  const CommandLine flags = {"--replicaof", "127.0.0.1", StrCat(PortOf(address_))};
  const std::vector<std::string> replicas = {StartOne(flags), StartOne(flags)};
  AwaitAnswer({address_}, "SET ready 1\r\nWAIT 2 10\r\nQUIT\r\n", ":2\r\n");
  // A new replica first rewrites its file, in a child process.
  for (const std::string& replica : replicas) {
    AwaitAnswer({replica}, "INFO persistence\r\nQUIT\r\n",
                "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0");
  }
}

EtcdServers::EtcdServers(const std::string& program, const CommandLine& flags, const Zones* zones)
    : clients_{FreeAddress(), FreeAddress(), FreeAddress()} {
  address_by_zone_ = clients_;
  std::vector<std::string> peers;
  for (int i = 0; i < Zones::kCount; ++i)
    peers.push_back(zones != nullptr ? zones->outer(i) : FreeAddress());
  const std::string cluster =
      StrCat("n0=http://", peers[0], ",n1=http://", peers[1], ",n2=http://", peers[2]);
  for (int i = 0; i < Zones::kCount; ++i) {
    CommandLine command = {
        program,
        StrCat("--name=n", i),
        StrCat("--data-dir=", directory(), "/n", i),
        "--listen-peer-urls=http://" + (zones != nullptr ? zones->inner(i) : peers[i]),
        "--initial-advertise-peer-urls=http://" + peers[i],
        "--listen-client-urls=http://" + clients_[i],
        "--advertise-client-urls=http://" + clients_[i],
        "--initial-cluster=" + cluster,
        "--initial-cluster-state=new",
        "--log-level=error"};
    command.insert(command.end(), flags.begin(), flags.end());
    Start(command);
  }
  // https://etcd.io/docs/v3.4/metrics/
  address_ = AwaitAnswer(clients_, "GET /metrics HTTP/1.0\r\n\r\n", "\netcd_server_is_leader 1");
}

std::string EtcdServers::KillLeader() {
  const auto leader =
      static_cast<std::size_t>(std::ranges::find(clients_, address_) - clients_.begin());
  processes_[leader].reset();
  return clients_[(leader + 1) % clients_.size()];
}

// https://zookeeper.apache.org/doc/r3.8.0/zookeeperAdmin.html has the settings, and `srvr`.
ZooKeeperServers::ZooKeeperServers() {
  const std::vector<std::string> clients = {FreeAddress(), FreeAddress(), FreeAddress()};
  std::string settings =
      "tickTime=2000\ninitLimit=10\nsyncLimit=5\nmaxClientCnxns=0\nadmin.enableServer=false\n";
  for (std::size_t i = 0; i < clients.size(); ++i) {
    absl::StrAppend(&settings, "server.", i + 1, "=", FreeAddress(), ":", PortOf(FreeAddress()),
                    ";", clients[i], "\n");
  }
  for (std::size_t id = 1; id <= clients.size(); ++id) {
    const std::string data = StrCat(directory(), "/n", id);
    std::filesystem::create_directory(data);
    WriteFile(data + "/myid", StrCat(id));
    WriteFile(data + "/zoo.cfg", StrCat(settings, "dataDir=", data));
    Start({"/usr/bin/java", "-XX:-UsePerfData", "-cp", kZooKeeperJar,
           "org.apache.zookeeper.server.quorum.QuorumPeerMain", data + "/zoo.cfg"});
  }
  address_ = AwaitAnswer(clients, "srvr", "Mode: leader");
}

}  // namespace tenure::bench
