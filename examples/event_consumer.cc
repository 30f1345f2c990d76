// Consumers that share the partitions of an event stream in Redis, and keep a sum for each account
// in SQLite. Each event takes effect once, in its partition's order (examples/event_consumer.md).
//
//   event_consumer produce REDIS_HOST REDIS_PORT < EVENTS
//   event_consumer consume REDIS_HOST REDIS_PORT tenure://127.0.0.1:7401,... DIRECTORY [TTL]
//
// An event is a line with an account, a blank and a number of cents: "alice 250". Any other line
// goes to the table `rejected`. SIGTERM makes a consumer hand over its partitions and exit.
//
// Each partition has its own SQLite file in DIRECTORY, because a file has one writer at a time. A
// consumer that is paused inside a transaction blocks that partition, but no other.
#include <hiredis/hiredis.h>
#include <signal.h>
#include <sqlite3.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <initializer_list>
#include <iostream>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tenure/tenure.h"
#include "tenure/work_group.h"

namespace {

// Producers and consumers must agree on this number. Changing it moves accounts to other streams.
constexpr std::uint32_t kPartitions = 8;

struct Event {
  std::string id;  // Redis gives each event an id that is higher than all before it in the stream
  std::string body;
};

// ---- The broker: one Redis stream for each partition

// One connection. Do not use it again after an error.
class Broker {
 public:
  Broker(const std::string& host, int port)
      : redis_(redisConnectWithTimeout(host.c_str(), port, kTimeout), redisFree) {
    if (redis_->err == 0) redisSetTimeout(redis_.get(), kTimeout);
  }

  // Appends the events in one round trip. After an error, some of them may have been appended.
  absl::Status Append(const std::vector<std::string>& bodies) {
    for (const std::string& body : bodies) {
      const std::string account = body.substr(0, body.find(' '));
      redisAppendCommand(redis_.get(), "XADD events:%u * body %b",
                         tenure::PartitionOf(account, kPartitions), body.data(), body.size());
    }
    for (std::size_t i = 0; i < bodies.size(); ++i) {
      if (const absl::StatusOr<Reply> reply = Receive(); !reply.ok()) return reply.status();
    }
    return absl::OkStatus();
  }

  // Returns the next events after `offset`, or none if none comes within half a second.
  absl::StatusOr<std::vector<Event>> Read(std::uint32_t partition, const std::string& offset) {
    redisAppendCommand(redis_.get(), "XREAD COUNT 100 BLOCK 500 STREAMS events:%u %s", partition,
                       offset.c_str());
    const absl::StatusOr<Reply> reply = Receive();
    if (!reply.ok()) return reply.status();
    std::vector<Event> events;
    if ((*reply)->type == REDIS_REPLY_NIL) return events;
    // The reply is [[stream, [[id, [field, value]], ...]]].
    const redisReply* entries = (*reply)->element[0]->element[1];
    for (std::size_t i = 0; i < entries->elements; ++i) {
      const redisReply* id = entries->element[i]->element[0];
      const redisReply* body = entries->element[i]->element[1]->element[1];
      events.push_back({std::string(id->str, id->len), std::string(body->str, body->len)});
    }
    return events;
  }

 private:
  using Reply = std::unique_ptr<redisReply, decltype(&freeReplyObject)>;
  static constexpr timeval kTimeout = {.tv_sec = 5, .tv_usec = 0};

  absl::StatusOr<Reply> Receive() {
    void* received = nullptr;
    if (redis_->err != 0 || redisGetReply(redis_.get(), &received) != REDIS_OK)
      return absl::UnavailableError(absl::StrCat("Redis: ", redis_->errstr));
    Reply reply(static_cast<redisReply*>(received), freeReplyObject);
    if (reply->type == REDIS_REPLY_ERROR)
      return absl::UnavailableError(absl::StrCat("Redis: ", reply->str));
    return reply;
  }

  std::unique_ptr<redisContext, decltype(&redisFree)> redis_;
};

// ---- The database: the effects, the offset and the fence of one partition

// A power failure may undo the last transactions. It undoes their offsets too, so the events are
// read again.
constexpr char kSchema[] = R"(
  PRAGMA journal_mode = WAL;
  PRAGMA synchronous = NORMAL;
  CREATE TABLE IF NOT EXISTS progress
    (part INTEGER PRIMARY KEY, fence BIGINT NOT NULL, last_id TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS sums (account TEXT PRIMARY KEY, cents BIGINT NOT NULL);
  CREATE TABLE IF NOT EXISTS rejected (part INTEGER NOT NULL, id TEXT NOT NULL, body TEXT);)";
constexpr char kClaim[] = R"(
  INSERT INTO progress (part, fence, last_id) VALUES (:part, :token, '0')
    ON CONFLICT (part) DO UPDATE SET fence = excluded.fence WHERE progress.fence <= excluded.fence
    RETURNING last_id)";
constexpr char kAdvance[] = R"(
  UPDATE progress SET last_id = :id WHERE part = :part AND fence = :token RETURNING last_id)";
constexpr char kAdd[] = R"(
  INSERT INTO sums (account, cents) VALUES (:account, :cents)
    ON CONFLICT (account) DO UPDATE SET cents = sums.cents + excluded.cents)";
constexpr char kReject[] = "INSERT INTO rejected (part, id, body) VALUES (:part, :id, :body)";

// One owner's connection. Destroy it after an error: that rolls back an open transaction.
class Store {
 public:
  Store(std::uint32_t partition, tenure::Revision token)
      : part_(absl::StrCat(partition)), token_(absl::StrCat(token)) {}
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;
  ~Store() {
    for (const auto& [sql, statement] : statements_) sqlite3_finalize(statement);
    sqlite3_close(database_);
  }

  // Raises the fence, which shuts out all earlier owners. Returns the offset that they reached.
  absl::StatusOr<std::string> Claim(const std::string& directory) {
    const std::string path = absl::StrCat(directory, "/", part_, ".db");
    if (sqlite3_open(path.c_str(), &database_) != SQLITE_OK) return Error();
    sqlite3_busy_timeout(database_, 2000);
    if (sqlite3_exec(database_, kSchema, nullptr, nullptr, nullptr) != SQLITE_OK) return Error();
    return RunFenced(kClaim, {part_, token_});
  }

  // Stores the effects of all events and the offset after them, or nothing.
  absl::Status Apply(const std::vector<Event>& events) {
    absl::Status status = Run("BEGIN").status();
    if (status.ok()) status = RunFenced(kAdvance, {events.back().id, part_, token_}).status();
    for (const Event& event : events) {
      if (status.ok()) status = StoreEffect(event);
    }
    return status.ok() ? Run("COMMIT").status() : status;
  }

 private:
  using Values = std::initializer_list<absl::string_view>;

  // A malformed event is set aside. Failing on it would stop its partition for ever.
  absl::Status StoreEffect(const Event& event) {
    const std::vector<absl::string_view> words = absl::StrSplit(event.body, ' ');
    std::int32_t cents = 0;
    if (words.size() != 2 || words[0].empty() || !absl::SimpleAtoi(words[1], &cents))
      return Run(kReject, {part_, event.id, event.body}).status();
    return Run(kAdd, {words[0], absl::StrCat(cents)}).status();
  }

  // Runs a statement that returns no row if the fence is higher than this owner's token.
  absl::StatusOr<std::string> RunFenced(const char* sql, Values values) {
    absl::StatusOr<std::string> row = Run(sql, values);
    if (row.ok() && row->empty()) return absl::AbortedError("a later owner has raised the fence");
    return row;
  }

  // Runs one statement with the values of its parameters, in order. Returns its result, if any.
  absl::StatusOr<std::string> Run(const char* sql, Values values = {}) {
    sqlite3_stmt*& statement = statements_[sql];
    if (statement == nullptr) sqlite3_prepare_v2(database_, sql, -1, &statement, nullptr);
    if (statement == nullptr) return Error();
    for (int i = 0; const absl::string_view value : values) {
      sqlite3_bind_text(statement, ++i, value.data(), static_cast<int>(value.size()),
                        SQLITE_STATIC);
    }
    std::string result;
    while (sqlite3_step(statement) == SQLITE_ROW) {
      result = reinterpret_cast<const char*>(sqlite3_column_text(statement, 0));
    }
    if (sqlite3_reset(statement) != SQLITE_OK) return Error();
    return result;
  }

  absl::Status Error() const {
    return absl::UnavailableError(absl::StrCat("SQLite: ", sqlite3_errmsg(database_)));
  }

  const std::string part_;
  const std::string token_;
  sqlite3* database_ = nullptr;
  std::map<const char*, sqlite3_stmt*> statements_;
};

// ---- The consumer

struct Settings {
  std::string redis_host;
  int redis_port = 0;
  std::string directory;
  absl::Duration ttl = absl::Seconds(10);
};

// Returns at the first error. The group then hands out the partition again, with a new token. So
// recovery from an error is the same as recovery from a crash.
absl::Status ConsumePartition(const Settings& settings, const tenure::Partition& partition) {
  Store store(partition.number(), partition.token());
  absl::StatusOr<std::string> offset = store.Claim(settings.directory);
  if (!offset.ok()) return offset.status();
  Broker broker(settings.redis_host, settings.redis_port);
  while (!partition.stop().stop_requested()) {
    const absl::StatusOr<std::vector<Event>> events = broker.Read(partition.number(), *offset);
    if (!events.ok()) return events.status();
    if (events->empty()) continue;
    if (absl::Status stored = store.Apply(*events); !stored.ok()) return stored;
    offset = events->back().id;
  }
  return absl::OkStatus();
}

void Log(const std::string& line) { std::fprintf(stderr, "%s\n", line.c_str()); }

absl::Status Consume(const std::string& where, const Settings& settings,
                     const std::stop_token& leave) {
  if (std::error_code error; !std::filesystem::is_directory(settings.directory, error))
    return absl::NotFoundError(absl::StrCat("there is no directory ", settings.directory));
  const absl::StatusOr<tenure::Coordinator> coordinator = tenure::Open(where);
  if (!coordinator.ok()) return coordinator.status();
  const auto work = [&](const tenure::Partition& partition) {
    Log(absl::StrCat("takes partition ", partition.number(), " with token ", partition.token()));
    const absl::Status status = ConsumePartition(settings, partition);
    Log(absl::StrCat("gives up partition ", partition.number(), ": ", status.ToString()));
  };
  tenure::WorkGroup group(*coordinator, "events");
  return group.Run({.partitions = kPartitions,
                    .session = {.ttl = settings.ttl},
                    .cancel = leave,
                    .on_error = [](const absl::Status& why) { Log(why.ToString()); }},
                   work);
}

absl::Status ConsumeUntilSignal(const std::string& where, const Settings& settings) {
  // Blocks the signals before there are threads, because they inherit the signal mask.
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  sigaddset(&ends, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);
  absl::Status result;
  std::jthread consuming([&](const std::stop_token& leave) {
    result = Consume(where, settings, leave);
    kill(getpid(), SIGTERM);  // wakes the main thread from sigwait
  });
  int received = 0;
  sigwait(&ends, &received);
  consuming.request_stop();
  consuming.join();
  return result;
}

// ---- The producer

absl::Status Produce(const Settings& settings) {
  Broker broker(settings.redis_host, settings.redis_port);
  std::ios::sync_with_stdio(false);  // lets in_avail() see the lines that wait
  std::vector<std::string> batch;
  for (std::string line; std::getline(std::cin, line);) {
    batch.push_back(line);
    if (batch.size() < 1000 && std::cin.rdbuf()->in_avail() > 0) continue;
    if (absl::Status sent = broker.Append(std::exchange(batch, {})); !sent.ok()) return sent;
  }
  return broker.Append(batch);
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> args(argv, argv + argc);
  const bool produce = argc == 4 && args[1] == "produce";
  const bool consume = (argc == 6 || argc == 7) && args[1] == "consume";
  Settings settings;
  if (!(produce || consume) || !absl::SimpleAtoi(args[3], &settings.redis_port) ||
      settings.redis_port < 1 || settings.redis_port > 65535 ||
      (argc == 7 && !absl::ParseDuration(args[6], &settings.ttl))) {
    Log("usage: event_consumer produce REDIS_HOST REDIS_PORT < EVENTS");
    Log("       event_consumer consume REDIS_HOST REDIS_PORT WHERE DIRECTORY [TTL, such as 10s]");
    return 64;
  }
  settings.redis_host = args[2];
  if (consume) settings.directory = args[5];
  signal(SIGPIPE, SIG_IGN);  // hiredis may write to a connection that Redis has closed
  const absl::Status result = produce ? Produce(settings) : ConsumeUntilSignal(args[4], settings);
  if (!result.ok()) Log(result.ToString());
  return result.ok() ? 0 : 1;
}
