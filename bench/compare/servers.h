// The servers of the systems that are measured. Destroying one of these objects kills its servers
// and removes their data.
#ifndef TENURE_BENCH_COMPARE_SERVERS_H_
#define TENURE_BENCH_COMPARE_SERVERS_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "bench/compare/files.h"
#include "bench/compare/loopback.h"
#include "bench/compare/process.h"
#include "bench/compare/zones.h"

namespace tenure::bench {

using Processes = std::vector<std::unique_ptr<Process>>;

// conda-forge's newest Redis if `tests/setup.sh bench` has installed it, and otherwise Debian's.
std::string RedisProgram();
inline constexpr char kEtcdProgram[] = "/usr/bin/etcd";
inline constexpr char kNewEtcdProgram[] = "build/tools/etcd/usr/bin/etcd";  // tests/setup.sh tools
inline constexpr char kZooKeeperJar[] = "/usr/share/java/zookeeper.jar";

// The base class has no servers.
class Servers {
 public:
  virtual ~Servers() = default;
  // Where clients connect: Tenure's URI, host:port of a peer's leader, or a list of Redlock's
  // servers.
  const std::string& address() const { return address_; }
  // The same for a client in one of the Zones.
  const std::string& address(int zone) const { return address_by_zone_.at(zone); }
  const Processes& processes() const { return processes_; }
  const std::string& directory() const { return directory_.path(); }

 protected:
  void Start(const CommandLine& command) {
    processes_.push_back(std::make_unique<Process>(command));
  }
  // Sends `request` to each of `addresses` until an answer contains `sign`. Returns that address.
  std::string AwaitAnswer(const std::vector<std::string>& addresses, const std::string& request,
                          const std::string& sign);

  const TemporaryDirectory directory_;
  Processes processes_;
  std::string address_ = "memory:";
  std::vector<std::string> address_by_zone_;
};

// Three `tenure serve` with default settings, named n1, n2 and n3. They may have no leader yet.
class TenureServers final : public Servers {
 public:
  struct Options {
    std::string bin = {};        // the directory of the programs
    std::string transport = {};  // of members and clients; empty: the defaults
    bool disk = false;
    std::string certificates = {};  // the directory of the TLS files; empty: plain text
    CommandLine prefix = {};        // a program that runs each process, such as env
    bool own_groups = false;        // each server gets a scheduling group of its own
    CommandLine flags = {};         // further flags of `tenure serve`
    bool secret = false;            // only for replicas
  };
  explicit TenureServers(const Options& options);

  // Null after Kill.
  const Process* process(const std::string& member) const {
    return processes_[IndexOf(member)].get();
  }
  void Kill(const std::string& member) { processes_[IndexOf(member)].reset(); }
  void StartAgain(const std::string& member) {
    processes_[IndexOf(member)] = std::make_unique<Process>(commands_[IndexOf(member)]);
  }

 private:
  static std::size_t IndexOf(const std::string& member) {
    return static_cast<std::size_t>(member.back() - '1');
  }

  std::vector<CommandLine> commands_;  // for a restart, so without --new
};

// Redis servers. With `disk`, each appends each write to a file, and syncs it.
class RedisServers final : public Servers {
 public:
  enum class Layout {
    kSingle,
    kIndependent,  // three servers that do not know each other, for Redlock
    kReplicated,   // a primary and two replicas
  };
  RedisServers(Layout layout, bool disk, bool own_groups);
  // Redlock's servers, one in each zone.
  RedisServers(const Zones& zones, bool disk);

 private:
  // Returns the server's address, once it answers.
  std::string StartOne(const CommandLine& flags = {}, std::string address = FreeAddress());
  void StartReplicas();

  const bool disk_;
  const bool own_groups_;
};

// Three etcd members. They sync each write to disk. With `zones`, a client asks its zone's member.
class EtcdServers final : public Servers {
 public:
  explicit EtcdServers(const std::string& program = kEtcdProgram, const CommandLine& flags = {},
                       const Zones* zones = nullptr);

  // Returns the address of another member.
  std::string KillLeader();

 private:
  const std::vector<std::string> clients_;
};

// Three ZooKeeper servers with default settings. They sync each write to disk.
class ZooKeeperServers final : public Servers {
 public:
  ZooKeeperServers();
};

}  // namespace tenure::bench

#endif  // TENURE_BENCH_COMPARE_SERVERS_H_
