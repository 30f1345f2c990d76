// The benchmark's Locker for one Redis server without replicas. Lock is SET NX with a lifetime.
// Unlock is a script that deletes the key if it still has this holder's value. Each thread has its
// own connection.
#include <hiredis/hiredis.h>

#include <chrono>
#include <thread>

#include "bench/peers/locker.h"

namespace tenure::bench {
namespace {

constexpr char kDeleteIfMine[] =
    "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";
constexpr std::chrono::milliseconds kBetweenAttempts(1);

using Answer = std::unique_ptr<redisReply, void (*)(void*)>;

class RedisLocker final : public Locker {
 public:
  RedisLocker(const std::string& address, int thread, std::string name)
      : name_(std::move(name)), mine_(std::to_string(thread)) {
    const std::size_t colon = address.rfind(':');
    const std::string host = address.substr(0, colon);
    const int port = std::stoi(address.substr(colon + 1));
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    // Retries the connection, because the server may still be starting.
    while (true) {
      connection_.reset(redisConnect(host.c_str(), port));
      if (connection_ != nullptr && connection_->err == 0) break;
      if (std::chrono::steady_clock::now() > deadline) Fail("no Redis at " + address);
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
    const Answer loaded =
        CheckReply(redisCommand(connection_.get(), "SCRIPT LOAD %s", kDeleteIfMine));
    script_ = std::string(loaded->str, loaded->len);
  }
  void Lock() override {
    while (true) {
      const Answer answer = CheckReply(
          redisCommand(connection_.get(), "SET %s %s NX PX 10000", name_.c_str(), mine_.c_str()));
      if (answer->type == REDIS_REPLY_STATUS) return;
      std::this_thread::sleep_for(kBetweenAttempts);
    }
  }
  void Unlock() override {
    const Answer answer = CheckReply(redisCommand(connection_.get(), "EVALSHA %s 1 %s %s",
                                                  script_.c_str(), name_.c_str(), mine_.c_str()));
    if (answer->integer != 1) Fail("Redis no longer had " + name_);
  }

 private:
  Answer CheckReply(void* reply) {
    if (reply == nullptr) Fail(std::string("Redis: ") + connection_->errstr);
    Answer answer(static_cast<redisReply*>(reply), freeReplyObject);
    if (answer->type == REDIS_REPLY_ERROR) Fail(std::string("Redis: ") + answer->str);
    return answer;
  }

  struct Close {
    void operator()(redisContext* connection) const { redisFree(connection); }
  };
  const std::string name_;
  const std::string mine_;
  std::string script_;
  std::unique_ptr<redisContext, Close> connection_;
};

}  // namespace

LockerFactory RedisLocks(const std::string& addresses) {
  return [addresses](int i, const std::string& name) {
    return std::make_unique<RedisLocker>(addresses, i, name);
  };
}

}  // namespace tenure::bench
