// One thread's lock in Tenure, Redis or etcd, used in the way that is typical for that system.
#ifndef TENURE_BENCH_PEERS_LOCKER_H_
#define TENURE_BENCH_PEERS_LOCKER_H_

#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>

namespace tenure::bench {

// Both methods block. A failure ends the process, because a partial run is useless.
class Locker {
 public:
  virtual ~Locker() = default;
  virtual void Lock() = 0;
  virtual void Unlock() = 0;
};

// Creates thread `i`'s Locker for the lock `name`.
using LockerFactory = std::function<std::unique_ptr<Locker>(int i, const std::string& name)>;

// `addresses` lists all servers as host:port, separated by commas.
LockerFactory TenureLocks(const std::string& addresses);
LockerFactory RedisLocks(const std::string& addresses);
LockerFactory EtcdLocks(const std::string& addresses);

[[noreturn]] inline void Fail(const std::string& what) {
  std::fprintf(stderr, "tenure_bench_peers: %s\n", what.c_str());
  std::_Exit(1);
}

}  // namespace tenure::bench

#endif  // TENURE_BENCH_PEERS_LOCKER_H_
