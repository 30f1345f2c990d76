// An agent that runs beside each of three Redis servers, and keeps exactly one of them writable
// (examples/failover/README.md). It finds Tenure by TENURE_CLUSTER.
//
//   redis_failover HOST:PORT
#include <hiredis/hiredis.h>
#include <signal.h>

#include <atomic>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "tenure/elector.h"
#include "tenure/replica.h"

namespace {

void Log(const std::string& line) { std::fprintf(stderr, "%s\n", line.c_str()); }

// Exits without resigning, so the watchdog has the rest of the lease to stop Redis.
void ExitIfFailed(const absl::Status& status) {
  if (status.ok()) return;
  Log(status.ToString());
  std::_Exit(1);
}

// ---- Redis

constexpr char kTermKey[] = "failover:term";

// One connection. Each command waits for a second at most.
class Redis {
 public:
  explicit Redis(const std::string& address) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(address, ':');
    constexpr timeval kTimeout = {.tv_sec = 1, .tv_usec = 0};
    int port = 0;
    if (!absl::SimpleAtoi(parts.second, &port)) port = 6379;
    redis_.reset(redisConnectWithTimeout(parts.first.c_str(), port, kTimeout));
    if (redis_->err == 0) redisSetTimeout(redis_.get(), kTimeout);
  }

  absl::StatusOr<std::string> Run(const std::vector<std::string>& words) {
    std::vector<const char*> arguments;
    for (const std::string& word : words) arguments.push_back(word.c_str());
    void* const received =
        redisCommandArgv(redis_.get(), static_cast<int>(words.size()), arguments.data(), nullptr);
    const std::unique_ptr<redisReply, void (*)(void*)> reply(static_cast<redisReply*>(received),
                                                             freeReplyObject);
    if (reply == nullptr) return absl::UnavailableError(absl::StrCat("Redis: ", redis_->errstr));
    std::string text = reply->str == nullptr ? "" : reply->str;
    if (reply->type == REDIS_REPLY_ERROR) return absl::UnavailableError("Redis: " + text);
    return text;
  }

  // A primary that demands more replicas than there are refuses writes, but still feeds them.
  absl::Status AllowWrites(bool allowed) {
    return Run({"CONFIG", "SET", "min-replicas-to-write", allowed ? "0" : "1000"}).status();
  }

  // A field of INFO. Empty if the server does not answer.
  std::string Info(const std::string& field) {
    const std::string info = Run({"INFO", "replication"}).value_or("");
    for (absl::string_view line : absl::StrSplit(info, "\r\n")) {
      if (absl::ConsumePrefix(&line, field + ":")) return std::string(line);
    }
    return "";
  }
  // How new the data is: the term of the primary that it came from, and the offset in that
  // primary's stream. Offsets alone would prefer an old primary with writes that nobody else got.
  std::pair<std::int64_t, std::int64_t> Progress() {
    const auto number = [](const std::string& text) {
      std::int64_t parsed = 0;
      return absl::SimpleAtoi(text, &parsed) ? parsed : 0;
    };
    return {number(Run({"GET", kTermKey}).value_or("")), number(Info("master_repl_offset"))};
  }

  // Blocks until the server is gone.
  absl::Status AwaitEnd() {
    if (const absl::Status begun = Run({"SUBSCRIBE", "agent"}).status(); !begun.ok()) return begun;
    redisSetTimeout(redis_.get(), timeval{});
    for (void* message = nullptr; redisGetReply(redis_.get(), &message) == REDIS_OK;)
      freeReplyObject(message);
    return absl::UnavailableError(absl::StrCat("Redis: ", redis_->errstr));
  }

 private:
  std::unique_ptr<redisContext, void (*)(redisContext*)> redis_{nullptr, redisFree};
};

// ---- The agent

class Agent {
 public:
  Agent(tenure::Coordinator coordinator, std::string address)
      : coordinator_(std::move(coordinator)), address_(std::move(address)) {}

  // Returns after one of `signals`.
  void RunUntil(const sigset_t& signals) {
    const absl::StatusOr<tenure::StoredValue> unattended = unattended_.Get();
    if (!unattended.ok() || unattended->bytes != address_)
      ExitIfFailed(Redis(address_).AllowWrites(false));
    const std::jthread follower = Watch(primary_, &Agent::Follow);
    const std::jthread target = Watch(switchover_, &Agent::AcceptSwitchover);
    const tenure::Elector elector(coordinator_, "redis", {.value = address_},
                                  [this](tenure::Leadership& lead) { Lead(lead); });
    Log("started");
    int received = 0;
    sigwait(&signals, &received);
    is_exiting_ = true;
  }

 private:
  // Calls `handle` with the present value, and then after each change.
  std::jthread Watch(const tenure::SharedValue& value,
                     void (Agent::*handle)(const tenure::StoredValue&)) {
    return std::jthread(
        [this, handle, observer = value.Observe()](const std::stop_token& stop) mutable {
          while (true) {
            const absl::StatusOr<tenure::News> news = observer.Next(absl::InfiniteDuration(), stop);
            if (stop.stop_requested()) return;
            ExitIfFailed(news.status());
            (this->*handle)(tenure::ValueOf(*news));
          }
        });
  }

  // Makes this Redis a replica of `primary`, unless it is that primary itself.
  void Follow(const tenure::StoredValue& primary) {
    const std::lock_guard lock(role_mutex_);
    if (primary.revision <= promoted_at_ || primary.bytes == address_) return;
    const std::pair<std::string, std::string> parts = absl::StrSplit(primary.bytes, ':');
    ExitIfFailed(Redis(address_).Run({"REPLICAOF", parts.first, parts.second}).status());
    Log("follows " + primary.bytes);
  }

  // The primary gives way only after this answer, so a target that is frozen costs nothing.
  void AcceptSwitchover(const tenure::StoredValue& request) {
    if (request.bytes != address_) return;
    if (Redis(address_).Info("master_link_status") != "up" || !CheckUnset(paused_).ok())
      return Log("is not fit for a switchover");
    const auto ready = switchover_.Set("ready " + address_, {.if_revision = request.revision});
    if (!ready.ok()) Log(ready.status().ToString());
  }

  void Lead(tenure::Leadership& lead) {
    std::string successor;
    if (const absl::Status promoted = Promote(lead); promoted.ok()) {
      Log("is the primary");
      successor = AwaitSuccessor(lead);
      if (is_exiting_ && LeaveUnattended(lead)) return Log("leaves the primary running");
    } else {
      Log(absl::StrCat("gives way: ", promoted.message()));
    }
    Redis redis(address_);
    ExitIfFailed(redis.AllowWrites(false));
    if (lead.Valid()) Log("refuses writes before its term ends");
    // WAIT covers all writes up to this connection's last one, and a PUBLISH is replicated.
    if (redis.Run({"PUBLISH", "agent", "demoted"}).ok())
      redis.Run({"WAIT", "2", "500"}).IgnoreError();
    const absl::StatusOr<tenure::ElectionDescription> election = election_.Describe();
    if (!election.ok()) return;
    for (const tenure::Candidate& candidate : election->candidates) {
      if (candidate.value == successor) return lead.HandOver(candidate).IgnoreError();
    }
  }

  absl::Status Promote(const tenure::Leadership& lead) {
    const absl::StatusOr<tenure::StoredValue> last = primary_.Get();
    if (!last.ok()) return last.status();
    const bool replaces = last->bytes != address_;
    absl::Status may = CheckHasNewestData();
    if (replaces) may.Update(CheckUnset(paused_));
    if (replaces) may.Update(CheckUnset(unattended_));
    if (!may.ok()) return may;
    // These writes fail if this agent was deposed meanwhile.
    if (absl::Status erased = unattended_.Erase({.if_held = lead.hold()}); !erased.ok())
      return erased;
    const absl::StatusOr<tenure::Revision> written =
        primary_.Set(address_, {.if_held = lead.hold()});
    if (!written.ok()) return written.status();

    const std::lock_guard lock(role_mutex_);
    promoted_at_ = *written;
    // Its agent has done that already, unless it is dead or frozen.
    if (replaces && last->revision != 0 && lead.Valid())
      Redis(last->bytes).AllowWrites(false).IgnoreError();
    if (lead.AwaitStop(absl::ZeroDuration())) return absl::CancelledError("its term ends");
    Redis redis(address_);
    ExitIfFailed(redis.Run({"REPLICAOF", "NO", "ONE"}).status());
    ExitIfFailed(redis.AllowWrites(true));
    return redis.Run({"SET", kTermKey, absl::StrCat(lead.term())}).status();
  }

  static absl::Status CheckUnset(const tenure::SharedValue& obstacle) {
    const absl::StatusOr<tenure::StoredValue> value = obstacle.Get();
    if (!value.ok() || value->revision == 0) return value.status();
    return absl::AbortedError(value->name + " is set");
  }

  // The last primary must pass this too, because its Redis may have restarted with less data.
  absl::Status CheckHasNewestData() const {
    const absl::StatusOr<tenure::ElectionDescription> election = election_.Describe();
    if (!election.ok()) return election.status();
    for (const tenure::Candidate& other : election->candidates) {
      const auto others_progress = Redis(other.value).Progress();
      if (others_progress > Redis(address_).Progress())
        return absl::AbortedError(other.value + " has newer data");
    }
    return absl::OkStatus();
  }

  // Returns the target of a switchover, or nothing when the term's stop() fires.
  std::string AwaitSuccessor(const tenure::Leadership& lead) {
    tenure::Observer requests = switchover_.Observe();
    while (true) {
      const absl::StatusOr<tenure::News> news =
          requests.Next(absl::InfiniteDuration(), lead.stop());
      if (!news.ok()) return "";
      const tenure::StoredValue request = tenure::ValueOf(*news);
      absl::string_view target = request.bytes;
      if (!absl::ConsumePrefix(&target, "ready ")) continue;
      // The timeout is short, because the grace may begin meanwhile.
      const absl::Status taken = switchover_.Erase({.if_revision = request.revision,
                                                    .if_held = lead.hold(),
                                                    .timeout = absl::Milliseconds(500)});
      if (taken.ok() && target != address_) return std::string(target);
    }
  }

  // A write under this term precedes the next term. So each later leader sees the mark.
  bool LeaveUnattended(const tenure::Leadership& lead) {
    constexpr absl::Duration kTimeout = absl::Milliseconds(500);
    const absl::StatusOr<tenure::StoredValue> paused = paused_.Get(kTimeout);
    return paused.ok() && paused->revision != 0 &&
           unattended_.Set(address_, {.if_held = lead.hold(), .timeout = kTimeout}).ok();
  }

  const tenure::Coordinator coordinator_;
  const std::string address_;  // of this agent's Redis
  const tenure::Election election_ = coordinator_.election("redis");
  // The leader writes its address here before it promotes its Redis.
  const tenure::SharedValue primary_ = coordinator_.shared_value("redis/primary");
  // While an operator has set it, no other server becomes the primary.
  const tenure::SharedValue paused_ = coordinator_.shared_value("redis/paused");
  // An operator writes the target's address. The target's agent puts "ready " before it.
  const tenure::SharedValue switchover_ = coordinator_.shared_value("redis/switchover");
  // The address of a primary that is writable although its agent has exited.
  const tenure::SharedValue unattended_ = coordinator_.shared_value("redis/unattended");

  std::atomic<bool> is_exiting_ = false;
  std::mutex role_mutex_;
  tenure::Revision promoted_at_ = 0;  // an earlier revision of `primary_` is out of date
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2 || std::string(argv[1]).find(':') == std::string::npos) {
    Log("usage: redis_failover HOST:PORT");
    return 64;
  }
  const std::string address = argv[1];
  // Blocks the signals before there are threads, because they inherit the signal mask.
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  signal(SIGPIPE, SIG_IGN);  // hiredis may write to a connection that Redis has closed

  absl::StatusOr<tenure::Replica> replica = tenure::StartReplica();
  ExitIfFailed(replica.status());
  std::thread([address] { ExitIfFailed(Redis(address).AwaitEnd()); }).detach();
  Agent(replica->coordinator(), address).RunUntil(signals);
  return replica->Shutdown().ok() ? 0 : 1;
}
