#include "bench/report/systems.h"

#include <utility>

namespace tenure::bench {
namespace {

constexpr int kMembers = 3;

std::string Name(int member) { return "n" + std::to_string(member); }

std::string FreeAddress() { return "127.0.0.1:" + std::to_string(FreePort()); }

// Parses the relay's first line: "listening 127.0.0.1:PORT".
std::string AddressOf(Server* server) {
  const std::string line = server->ReadLine();
  return line.substr(line.find(' ') + 1);
}

}  // namespace

Floor::Floor(const std::string& bin, std::string certificates)
    : program_(bin + "/tenure_bench_floor"), certificates_(std::move(certificates)) {
  std::string followers;
  for (int i = 0; i < 2; ++i) {
    servers_.emplace_back(Command({"--follower", "--port=0"}));
    followers += (i == 0 ? "" : ",") + AddressOf(&servers_.back());
  }
  servers_.emplace_back(Command({"--leader", "--followers=" + followers, "--port=0"}));
  addresses_ = AddressOf(&servers_.back());
}

std::vector<std::string> Floor::Command(std::vector<std::string> arguments) const {
  arguments.insert(arguments.begin(), program_);
  if (!certificates_.empty()) arguments.push_back("--certificates=" + certificates_);
  return arguments;
}

Cluster::Cluster(const std::string& bin, const Options& options) : bin_(bin) {
  const auto file = [&](const char* option, const std::string& name) {
    return std::string(option).append(options.certificates).append("/").append(name);
  };
  std::string list;
  for (int i = 1; i <= kMembers; ++i) {
    const std::string address = FreeAddress();
    addresses_ += (i == 1 ? "" : ",") + address;
    list += (i == 1 ? "" : ",") + Name(i) + "=" + address;
  }
  for (int i = 1; i <= kMembers; ++i) {
    std::vector<std::string> command = {bin + "/tenure", "serve", "--id=" + Name(i),
                                        "--cluster=" + list};
    if (!options.data.empty()) command.push_back("--data=" + options.data + "/" + Name(i));
    if (!options.certificates.empty()) {
      command.insert(command.end(),
                     {file("--tls-cert=", Name(i) + ".pem"), file("--tls-key=", Name(i) + ".key"),
                      file("--tls-ca=", "ca.pem"), "--require-tls"});
    }
    if (!options.under.empty()) command.emplace_back("--election-timeout=3s");
    command.insert(command.begin(), options.under.begin(), options.under.end());
    commands_.push_back(command);
    command.emplace_back("--new");
    servers_.emplace_back(command);
  }
  if (options.certificates.empty()) return;
  addresses_ += file("?tls_cert=", "client.pem") + file("&tls_key=", "client.key") +
                file("&tls_ca=", "ca.pem");
}

Redis::Redis() {
  const int port = FreePort();
  addresses_ = "127.0.0.1:" + std::to_string(port);
  servers_.emplace_back(std::vector<std::string>{"/usr/bin/redis-server", "--bind", "127.0.0.1",
                                                 "--port", std::to_string(port), "--save", "",
                                                 "--appendonly", "no"});
}

Etcd::Etcd(const std::string& data) {
  std::string list;
  std::vector<std::string> peers;
  std::vector<std::string> clients;
  for (int i = 0; i < kMembers; ++i) {
    peers.push_back("http://" + FreeAddress());
    const std::string address = FreeAddress();
    clients.push_back("http://" + address);
    list += (i == 0 ? "" : ",") + Name(i) + "=" + peers.back();
    addresses_ += (i == 0 ? "" : ",") + address;
  }
  for (int i = 0; i < kMembers; ++i) {
    servers_.emplace_back(std::vector<std::string>{
        "/usr/bin/etcd", "--name=" + Name(i), "--data-dir=" + data + "/" + Name(i),
        "--listen-peer-urls=" + peers[i], "--initial-advertise-peer-urls=" + peers[i],
        "--listen-client-urls=" + clients[i], "--advertise-client-urls=" + clients[i],
        "--initial-cluster=" + list, "--initial-cluster-state=new", "--log-level=error"});
  }
}

}  // namespace tenure::bench
