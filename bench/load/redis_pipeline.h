// A process's connections to Redis.
#ifndef TENURE_BENCH_LOAD_REDIS_PIPELINE_H_
#define TENURE_BENCH_LOAD_REDIS_PIPELINE_H_

#include <semaphore.h>

#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bench/load/redis_connection.h"

namespace tenure::bench {

// Pipelines the commands of many threads. One calling thread at a time sends all commands that
// wait, and reads their replies. So a lone caller needs no other thread.
//
// Each server gets each command, and all must give the same reply. Any error calls Fail.
class RedisPipeline {
 public:
  // `addresses` has host:port of each server, separated by commas. With `awaits_replica`, a call
  // returns only after a replica has acknowledged the command.
  RedisPipeline(const std::string& addresses, bool awaits_replica);

  // Returns the reply in the form of RedisConnection::ReadReply. Here and below, a command in a
  // string is from EncodeRedisCommand.
  std::string Call(std::string_view command);
  std::string Call(RedisCommand command) { return Call(EncodeRedisCommand(command)); }

  // Queues a command. The next Call sends it, and expects the reply 1. For a process with one
  // thread.
  void CallLater(std::string_view command);

  // Whether a majority of the servers gives `reply`. They may differ here. For a process with one
  // thread.
  bool MostReply(std::string_view reply, std::string_view command);

  // Sends many commands in one message. Each server must give the encoded `replies`. For a process
  // with one thread, and without `awaits_replica`.
  void Expect(std::string_view replies, std::string_view commands);

 private:
  struct Request {
    explicit Request(std::string_view bytes) : command(bytes) { sem_init(&woken, 0, 0); }
    ~Request() { sem_destroy(&woken); }
    std::string_view command;
    std::optional<std::string> reply;
    sem_t woken;  // posted when the reply is there, or when this request's thread has to send
  };
  using Batch = std::vector<Request*>;

  void SendWaiting();
  void Exchange(const Batch& batch);
  void ReadReplies(RedisConnection& server, const Batch& batch) const;

  const bool awaits_replica_;
  std::deque<RedisConnection> servers_;
  std::string unsent_;
  std::mutex mutex_;
  Batch waiting_;
  int unread_ = 0;        // each server's replies to CallLater
  bool sending_ = false;  // a thread uses `servers_`, or has been woken to do so
};

}  // namespace tenure::bench

#endif  // TENURE_BENCH_LOAD_REDIS_PIPELINE_H_
