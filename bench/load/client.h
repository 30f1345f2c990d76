// One process's connection to Tenure or to a peer. All threads of the process share it.
#ifndef TENURE_BENCH_LOAD_CLIENT_H_
#define TENURE_BENCH_LOAD_CLIENT_H_

#include <chrono>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace tenure::bench {

// What each idempotent operation stores, and for how long.
inline constexpr char kOutcome[] =
    R"({"receipt":"000000004711","amount":"10.00","currency":"EUR"})";
inline constexpr int kRetentionMs = 1000;

// Ends the process, because a run with a failed operation has no valid figures.
[[noreturn]] inline void Fail(const std::string& what) {
  std::fprintf(stderr, "tenure_load: %s\n", what.c_str());
  std::_Exit(1);
}

// Thread-safe. Every method calls Fail if an operation fails.
class Client {
 public:
  using Cycle = std::function<void()>;
  using NamedCycle = std::function<void(const std::string& name)>;
  using Again = std::function<bool(std::size_t chain)>;

  virtual ~Client() = default;

  // Returns a function that takes and releases the lock `name`, which nobody else wants.
  virtual Cycle OwnLock(const std::string& name) = 0;
  // The same for a lock that other processes want too. They get it in the order of their requests.
  virtual Cycle SharedLock(const std::string& name) { return OwnLock(name); }
  // Like OwnLock, but the function does not wait for the release.
  virtual Cycle DroppedLock(const std::string& /*name*/) {
    Fail("this client awaits each release");
  }
  // Returns a function that takes the lock of any name, also one that others want, and gives it up.
  // Tenure keeps the lock for up to `keep`. With a `keep` of zero, it destroys the guard.
  virtual NamedCycle AnyLock(std::chrono::milliseconds /*keep*/) {
    Fail("this client has no locks by name");
  }
  // Claims the new key, and then stores kOutcome if the claim still holds.
  virtual void Execute(const std::string& key) = 0;
  // Keeps a chain of cycles in flight for each of the locks `names`, which nobody else wants. After
  // each cycle it calls `again` with the name's index, one call at a time. Returns when `again` has
  // returned false for each chain. Once it has done so for one chain, it must do so for all.
  virtual void RunChains(const std::vector<std::string>& /*names*/, const Again& /*again*/) {
    Fail("this client has one cycle in flight for each thread");
  }
  // Fails if the conditions of the measurement have changed since the client was created.
  virtual void CheckUnchanged() {}
};

struct EmbeddedMember {
  std::string id;
  std::string cluster;
  std::string listen;        // empty: its address in `cluster`
  std::string secret_file;   // empty: none
  std::string data;          // empty: in memory
  std::string certificates;  // the directory of the TLS files; empty: plain text
  std::string transport;     // of the member and its client; empty: the defaults
  bool leads = false;        // waits until this member leads, and fails if it stops leading
  bool replica = false;      // by StartReplica, and not by StartMember
};

std::unique_ptr<Client> NewTenureClient(const std::string& uri);
std::unique_ptr<Client> NewTenureClient(const EmbeddedMember& member);
// `addresses` has host:port of one server, or of Redlock's servers with commas between them. With
// `awaits_replica`, the client sends WAIT after its commands.
std::unique_ptr<Client> NewRedisClient(const std::string& addresses, bool awaits_replica);
// `address` is host:port of a server that is ready.
std::unique_ptr<Client> NewEtcdClient(const std::string& address);
std::unique_ptr<Client> NewZooKeeperClient(const std::string& address);

}  // namespace tenure::bench

#endif  // TENURE_BENCH_LOAD_CLIENT_H_
