#include "bench/load/redis_pipeline.h"

#include <cstddef>
#include <string_view>
#include <utility>

#include "absl/strings/str_split.h"
#include "bench/load/client.h"

namespace tenure::bench {

RedisPipeline::RedisPipeline(const std::string& addresses, bool awaits_replica)
    : awaits_replica_(awaits_replica) {
  const std::vector<std::string> all = absl::StrSplit(addresses, ',');
  for (const std::string& address : all) servers_.emplace_back(address);
}

void RedisPipeline::CallLater(std::string_view command) {
  unsent_ += command;
  ++unread_;
}

bool RedisPipeline::MostReply(std::string_view reply, std::string_view command) {
  for (const RedisConnection& server : servers_) server.Write(command);
  std::size_t count = 0;
  for (RedisConnection& server : servers_) count += server.ReadReply() == reply ? 1 : 0;
  return 2 * count > servers_.size();
}

void RedisPipeline::Expect(std::string_view replies, std::string_view commands) {
  if (awaits_replica_) Fail("the client for WAIT has one cycle in flight for each thread");
  for (const RedisConnection& server : servers_) server.Write(commands);
  for (RedisConnection& server : servers_) server.Expect(replies);
}

std::string RedisPipeline::Call(std::string_view command) {
  Request request(command);
  std::unique_lock lock(mutex_);
  waiting_.push_back(&request);
  const bool another_sends = std::exchange(sending_, true);
  lock.unlock();
  while (another_sends && sem_wait(&request.woken) != 0) continue;
  if (!request.reply.has_value()) SendWaiting();
  return std::move(request.reply).value();
}

// The caller's own request is the first that waits.
void RedisPipeline::SendWaiting() {
  Batch batch;
  std::unique_lock lock(mutex_);
  batch.swap(waiting_);
  lock.unlock();
  Exchange(batch);
  // Wakes the next sender first, so that Redis works while this batch's threads wake up.
  lock.lock();
  Request* const next = waiting_.empty() ? nullptr : waiting_.front();
  sending_ = next != nullptr;
  lock.unlock();
  if (next != nullptr) sem_post(&next->woken);
  for (std::size_t i = 1; i < batch.size(); ++i) sem_post(&batch[i]->woken);
}

void RedisPipeline::Exchange(const Batch& batch) {
  for (const Request* request : batch) unsent_ += request->command;
  // WAIT covers all earlier writes of its connection, so one is enough for a batch. It returns the
  // number of replicas that have them, also after its timeout (https://redis.io/commands/wait/).
  if (awaits_replica_) unsent_ += EncodeRedisCommand({"WAIT", "1", "5000"});
  // Writes to all servers before it reads, so that they work at the same time.
  for (const RedisConnection& server : servers_) server.Write(unsent_);
  for (RedisConnection& server : servers_) ReadReplies(server, batch);
  unsent_.clear();
  unread_ = 0;
}

void RedisPipeline::ReadReplies(RedisConnection& server, const Batch& batch) const {
  for (int i = 0; i < unread_; ++i) {
    if (server.ReadReply() != "1") Fail("Redis refused a pipelined release");
  }
  for (Request* request : batch) {
    const std::string_view reply = server.ReadReply();
    if (!request->reply.has_value()) request->reply = reply;
    if (request->reply != reply)
      Fail("Redlock's servers disagree about a lock that only one thread wants");
  }
  if (awaits_replica_ && server.ReadReply() == "0")
    Fail("no replica of Redis acknowledged a command within 5 s");
}

}  // namespace tenure::bench
