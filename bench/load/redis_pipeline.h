// A process's connections to Redis.
#ifndef TENURE_BENCH_LOAD_REDIS_PIPELINE_H_
#define TENURE_BENCH_LOAD_REDIS_PIPELINE_H_

#include <hiredis/hiredis.h>
#include <semaphore.h>

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "bench/load/client.h"

namespace tenure::bench {

using RedisReply = std::unique_ptr<redisReply, void (*)(void*)>;

// Pipelines the commands of many threads. One calling thread at a time sends all commands that
// wait, and reads their replies. So a lone caller needs no other thread.
//
// Each server gets each command, and all must give the same reply. Any error calls Fail.
class RedisPipeline {
 public:
  // `addresses` has host:port of each server, separated by commas. With `awaits_replica`, a call
  // returns only after a replica has acknowledged the command.
  RedisPipeline(const std::string& addresses, bool awaits_replica);

  template <typename... Arguments>
  RedisReply Call(const char* format, Arguments... arguments) {
    Request request;
    request.length = redisFormatCommand(&request.text, format, arguments...);
    if (request.length < 0) Fail(std::string("hiredis cannot format ") + format);
    return Await(request);
  }

  // Queues a command. The next Call sends it, and expects the reply 1. For a process with one
  // thread.
  template <typename... Arguments>
  void CallLater(const char* format, Arguments... arguments) {
    for (const Connection& server : servers_) {
      if (redisAppendCommand(server.get(), format, arguments...) != REDIS_OK)
        Fail(std::string("hiredis cannot format ") + format);
    }
    ++unread_;
  }

 private:
  using Connection = std::unique_ptr<redisContext, void (*)(redisContext*)>;

  struct Request {
    Request() { sem_init(&woken, 0, 0); }
    ~Request() {
      sem_destroy(&woken);
      redisFreeCommand(text);
    }
    char* text = nullptr;
    int length = 0;
    RedisReply reply{nullptr, freeReplyObject};
    sem_t woken;  // posted when the reply is there, or when this request's thread has to send
  };
  using Batch = std::vector<Request*>;

  RedisReply Await(Request& request);
  void SendWaiting();
  void Write(redisContext& server, const Batch& batch) const;
  void ReadReplies(redisContext& server, const Batch& batch) const;

  const bool awaits_replica_;
  std::vector<Connection> servers_;
  std::mutex mutex_;
  Batch waiting_;
  int unread_ = 0;        // each server's replies to CallLater
  bool sending_ = false;  // a thread uses `servers_`, or has been woken to do so
};

}  // namespace tenure::bench

#endif  // TENURE_BENCH_LOAD_REDIS_PIPELINE_H_
