// The Client for Redis. The lock for a single instance and Redlock both follow
// https://redis.io/docs/latest/develop/use/patterns/distributed-locks/.
//
// Redlock needs only a majority. But its servers are healthy here. So if a thread has its own lock,
// a refusal by any server means that the measurement is broken.
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/load/client.h"
#include "bench/load/redis_pipeline.h"

namespace tenure::bench {
namespace {

class RedisClient final : public Client {
 public:
  RedisClient(const std::string& addresses, bool awaits_replica)
      : is_redlock_(addresses.find(',') != std::string::npos), redis_(addresses, awaits_replica) {}

  Cycle OwnLock(const std::string& name) override {
    return [this, name] {
      const std::string owner = Claim(name);
      Release(name, owner);
    };
  }

  // The release waits for the next command without a time limit, which favours Redis.
  Cycle DroppedLock(const std::string& name) override {
    return [this, name] {
      const std::string owner = Claim(name);
      redis_.CallLater(Deletion(name, owner));
    };
  }

  // Redis has no queue, so a client that finds the lock taken asks again at once.
  NamedCycle AnyLock(std::chrono::milliseconds /*keep*/) override {
    return [this](const std::string& name) {
      const std::string owner = NewOwner();
      while (!TryClaim(name, owner)) continue;
      Release(name, owner);
    };
  }

  // SET NX has no queue, so its holder would take the lock again before the others retry. This lock
  // is a list with one element instead: Redis serves the clients in BLPOP in order
  // (https://redis.io/commands/blpop/). It has no lease, which favours Redis. BLPOP blocks the
  // connection, so a process can have only one thread.
  Cycle SharedLock(const std::string& name) override {
    if (is_redlock_) return ContendedRedlock(name);
    if (redis_.Call({"SETNX", name + "-created", "1"}) == "1") redis_.Call({"RPUSH", name, "free"});
    return [this, name] {
      redis_.Call({"BLPOP", name, "0"});
      if (redis_.Call({"RPUSH", name, "free"}) != "1") Fail(name + " had two holders");
    };
  }

  void Execute(const std::string& key) override {
    const std::string owner = Claim(key);
    const std::string retention_ms = std::to_string(kRetentionMs);
    const std::string store =
        has_ifeq_
            ? EncodeRedisCommand({"SET", key, kOutcome, "IFEQ", owner, "PX", retention_ms})
            : EncodeRedisCommand({"EVALSHA", store_, "1", key, owner, kOutcome, retention_ms});
    if (redis_.Call(store) != "OK") Fail("Redis no longer had " + key);
  }

  // One message takes all locks, and the next releases them. Each chain keeps its owner's value, so
  // the commands are encoded once. That favours Redis.
  void RunChains(const std::vector<std::string>& names, const Again& again) override {
    std::string claims, deletions, claimed, deleted;
    for (const std::string& name : names) {
      const std::string owner = NewOwner();
      claims += Claiming(name, owner);
      deletions += Deletion(name, owner);
      claimed += "+OK\r\n";
      deleted += ":1\r\n";
    }
    for (bool goes_on = true; goes_on;) {
      redis_.Expect(claimed, claims);
      redis_.Expect(deleted, deletions);
      for (std::size_t chain = 0; chain < names.size(); ++chain) goes_on = again(chain);
    }
  }

 private:
  // Without a majority, Redlock releases what it has got, and tries again after a random pause.
  // That pause is up to twice as long as the try. The lock has no queue, which favours Redlock.
  Cycle ContendedRedlock(const std::string& name) {
    return [this, name, random = std::mt19937(std::random_device()())]() mutable {
      for (const std::string owner = NewOwner();;) {
        const auto start = std::chrono::steady_clock::now();
        const bool is_granted = redis_.MostReply("OK", Claiming(name, owner));
        const auto took = std::chrono::steady_clock::now() - start;
        const bool was_held = redis_.MostReply("1", Deletion(name, owner));
        if (is_granted != was_held) Fail("Redlock's servers changed the owner of " + name);
        if (is_granted) return;
        std::this_thread::sleep_for(took * std::uniform_real_distribution(0.0, 2.0)(random));
      }
    };
  }

  // A lock's value must be unique among all clients and all their requests.
  std::string NewOwner() { return absl::StrCat(process_, "-", ++claims_); }

  static std::string Claiming(const std::string& key, const std::string& owner) {
    return EncodeRedisCommand({"SET", key, owner, "NX", "PX", "10000"});
  }
  std::string Deletion(const std::string& key, const std::string& owner) const {
    return has_ifeq_ ? EncodeRedisCommand({"DELEX", key, "IFEQ", owner})
                     : EncodeRedisCommand({"EVALSHA", delete_, "1", key, owner});
  }

  bool TryClaim(const std::string& key, const std::string& owner) {
    constexpr std::chrono::milliseconds kValidity(9'900);  // the TTL, less 1 % for drift
    const auto start = std::chrono::steady_clock::now();
    const std::string reply = redis_.Call(Claiming(key, owner));
    if (std::chrono::steady_clock::now() - start >= kValidity)
      Fail("Redis answered after the lease of " + key + " had ended");
    return reply == "OK";
  }
  // Returns the value that the key now has.
  std::string Claim(const std::string& key) {
    std::string owner = NewOwner();
    if (!TryClaim(key, owner)) Fail("Redis already had " + key);
    return owner;
  }
  void Release(const std::string& key, const std::string& owner) {
    if (redis_.Call(Deletion(key, owner)) != "1") Fail("Redis no longer had " + key);
  }

  // Loads a script that returns `action` if the key still has the owner's value. Returns its hash.
  std::string LoadIfOwner(const std::string& action) {
    const std::string script =
        "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end return " + action;
    return redis_.Call({"SCRIPT", "LOAD", script});
  }

  const bool is_redlock_;
  RedisPipeline redis_;
  const pid_t process_ = getpid();
  std::atomic<std::uint64_t> claims_ = 0;
  // Redis 8.4 added DELEX, and IFEQ for SET. They are quicker than the scripts.
  const bool has_ifeq_ =
      redis_.Call({"COMMAND", "LIST", "FILTERBY", "PATTERN", "delex"}) == "delex";
  const std::string delete_ = LoadIfOwner("redis.call('del', KEYS[1])");
  const std::string store_ = LoadIfOwner("redis.call('set', KEYS[1], ARGV[2], 'PX', ARGV[3])");
};

}  // namespace

std::unique_ptr<Client> NewRedisClient(const std::string& addresses, bool awaits_replica) {
  return std::make_unique<RedisClient>(addresses, awaits_replica);
}

}  // namespace tenure::bench
