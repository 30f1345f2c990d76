// The systems that are measured. Destroying one of these objects ends its servers.
#ifndef TENURE_BENCH_REPORT_SYSTEMS_H_
#define TENURE_BENCH_REPORT_SYSTEMS_H_

#include <cstddef>
#include <string>
#include <vector>

#include "bench/report/processes.h"

namespace tenure::bench {

class System {
 public:
  virtual ~System() = default;
  // Where clients connect: host:port, separated by commas.
  const std::string& addresses() const { return addresses_; }
  const std::vector<Server>& servers() const { return servers_; }
  // The CPU time that all its servers have used.
  double CpuSeconds() const {
    double sum = 0;
    for (const Server& server : servers_) sum += server.CpuSeconds();
    return sum;
  }

 protected:
  std::vector<Server> servers_;
  std::string addresses_;
};

// The bare gRPC relay of bench/floor, as a baseline: a leader and two followers, without consensus.
class Floor final : public System {
 public:
  // `bin`: the directory of the programs. `certificates`: the directory of the TLS files; empty:
  // plain text.
  explicit Floor(const std::string& bin, std::string certificates = "");
  // The command line for a relay process with these arguments.
  std::vector<std::string> Command(std::vector<std::string> arguments) const;

 private:
  const std::string program_;
  const std::string certificates_;
};

// A Tenure cluster of three members with default settings.
class Cluster final : public System {
 public:
  struct Options {
    std::string certificates = {};        // the directory of the TLS files; empty: plain text
    std::string data = {};                // the directory for the members' data; empty: in memory
    std::vector<std::string> under = {};  // a tool that runs each member, such as valgrind
  };
  Cluster(const std::string& bin, const Options& options);
  const std::string& bin() const { return bin_; }

  // Members are n1, n2 and n3.
  void Kill(const std::string& member) { servers_[IndexOf(member)].Kill(); }
  void StartAgain(const std::string& member) {
    servers_[IndexOf(member)] = Server(commands_[IndexOf(member)]);
  }

 private:
  static std::size_t IndexOf(const std::string& member) {
    return static_cast<std::size_t>(member.back() - '1');
  }

  const std::string bin_;
  // Each member's command line for a restart, without --new.
  std::vector<std::vector<std::string>> commands_;
};

// One Redis server without replicas, in memory.
class Redis final : public System {
 public:
  Redis();
};

// An etcd cluster of three members with default settings. They sync each write to disk, in
// directories below `data`.
class Etcd final : public System {
 public:
  explicit Etcd(const std::string& data);
};

}  // namespace tenure::bench

#endif  // TENURE_BENCH_REPORT_SYSTEMS_H_
