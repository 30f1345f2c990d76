#include "bench/load/redis_pipeline.h"

#include <cstddef>
#include <string_view>
#include <utility>

#include "absl/strings/str_split.h"

namespace tenure::bench {
namespace {

// WAIT covers all earlier writes of its connection, so one is enough for a batch. It returns the
// number of replicas that have them, also after its timeout (https://redis.io/commands/wait/).
constexpr std::string_view kWaitForOneReplica = "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$4\r\n5000\r\n";

RedisReply NextReply(redisContext& server) {
  void* raw = nullptr;
  if (redisGetReply(&server, &raw) != REDIS_OK) Fail(std::string("Redis: ") + server.errstr);
  RedisReply reply(static_cast<redisReply*>(raw), freeReplyObject);
  if (reply->type == REDIS_REPLY_ERROR) Fail(std::string("Redis: ") + reply->str);
  return reply;
}

}  // namespace

RedisPipeline::RedisPipeline(const std::string& addresses, bool awaits_replica)
    : awaits_replica_(awaits_replica) {
  const std::vector<std::string> all = absl::StrSplit(addresses, ',');
  for (const std::string& address : all) {
    const std::size_t colon = address.rfind(':');
    const int port = std::stoi(address.substr(colon + 1));
    const Connection& server =
        servers_.emplace_back(redisConnect(address.substr(0, colon).c_str(), port), redisFree);
    if (server == nullptr || server->err != 0) Fail("no Redis at " + address);
  }
}

RedisReply RedisPipeline::Await(Request& request) {
  std::unique_lock lock(mutex_);
  waiting_.push_back(&request);
  const bool another_sends = std::exchange(sending_, true);
  lock.unlock();
  while (another_sends && sem_wait(&request.woken) != 0) continue;
  if (request.reply == nullptr) SendWaiting();
  return std::move(request.reply);
}

// The caller's own request is the first that waits.
void RedisPipeline::SendWaiting() {
  Batch batch;
  std::unique_lock lock(mutex_);
  batch.swap(waiting_);
  lock.unlock();
  // Writes to all servers before it reads, so that they work at the same time.
  for (const Connection& server : servers_) Write(*server, batch);
  for (const Connection& server : servers_) ReadReplies(*server, batch);
  unread_ = 0;
  // Wakes the next sender first, so that Redis works while this batch's threads wake up.
  lock.lock();
  Request* const next = waiting_.empty() ? nullptr : waiting_.front();
  sending_ = next != nullptr;
  lock.unlock();
  if (next != nullptr) sem_post(&next->woken);
  for (std::size_t i = 1; i < batch.size(); ++i) sem_post(&batch[i]->woken);
}

void RedisPipeline::Write(redisContext& server, const Batch& batch) const {
  for (const Request* request : batch)
    redisAppendFormattedCommand(&server, request->text, request->length);
  if (awaits_replica_)
    redisAppendFormattedCommand(&server, kWaitForOneReplica.data(), kWaitForOneReplica.size());
  for (int done = 0; done == 0;) {
    if (redisBufferWrite(&server, &done) != REDIS_OK) Fail(std::string("Redis: ") + server.errstr);
  }
}

void RedisPipeline::ReadReplies(redisContext& server, const Batch& batch) const {
  for (int i = 0; i < unread_; ++i) {
    if (NextReply(server)->integer != 1) Fail("Redis refused a pipelined release");
  }
  for (Request* request : batch) {
    RedisReply reply = NextReply(server);
    const RedisReply& earlier = request->reply;
    if (earlier != nullptr && (earlier->type != reply->type || earlier->integer != reply->integer))
      Fail("Redlock's servers disagree about a lock that only one thread wants");
    request->reply = std::move(reply);
  }
  if (awaits_replica_ && NextReply(server)->integer < 1)
    Fail("no replica of Redis acknowledged a command within 5 s");
}

}  // namespace tenure::bench
