// Tests examples/event_consumer.cc as processes, with a real cluster and a real Redis.
#include <signal.h>
#include <sqlite3.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "tenure/work_group.h"
#include "tests/manual/block.h"
#include "tests/manual/page.h"
#include "tests/process/cluster.h"
#include "tests/support/missing.h"
#include "tests/support/patience.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::UnorderedElementsAreArray;

using Rows = std::vector<std::string>;

constexpr char kConsumer[] = TENURE_BIN_DIR "/event_consumer";
constexpr std::uint32_t kPartitions = 8;

// A partition's database. Triggers record each change of a sum, so the test sees their order.
class PartitionFile {
 public:
  explicit PartitionFile(const std::string& path) {
    sqlite3_open(path.c_str(), &database_);
    Run("PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL");
    for (const std::string& sql : manual::SqlOf("streams_create_tables")) Run(sql);
    Run(R"(CREATE TABLE effects (event TEXT, fence INTEGER);
      CREATE TRIGGER inserted AFTER INSERT ON sums BEGIN
        INSERT INTO effects SELECT new.account || ' ' || new.cents, fence FROM progress;
      END;
      CREATE TRIGGER updated AFTER UPDATE ON sums BEGIN
        INSERT INTO effects SELECT new.account || ' ' || (new.cents - old.cents), fence FROM progress;
      END)");
  }
  PartitionFile(const PartitionFile&) = delete;
  PartitionFile& operator=(const PartitionFile&) = delete;
  ~PartitionFile() { sqlite3_close(database_); }

  // Returns the first column of each row.
  Rows Run(const std::string& sql) {
    Rows rows;
    const auto add = [](void* to, int, char** values, char**) {
      static_cast<Rows*>(to)->emplace_back(values[0] == nullptr ? "" : values[0]);
      return 0;
    };
    sqlite3_busy_timeout(database_, kPatienceMs);
    EXPECT_EQ(sqlite3_exec(database_, sql.c_str(), add, &rows, nullptr), SQLITE_OK)
        << sqlite3_errmsg(database_) << " in " << sql;
    return rows;
  }
  std::uint64_t Number(const std::string& sql) {
    const Rows rows = Run(sql);
    return rows.empty() || rows[0].empty() ? 0 : std::stoull(rows[0]);
  }
  std::uint64_t stored() { return Number("SELECT max(rowid) FROM effects"); }
  // The token of the owner that stored the last effect.
  Revision writer() { return Number("SELECT fence FROM effects ORDER BY rowid DESC LIMIT 1"); }
  // True if another process is inside a write transaction.
  bool Locked() { return !RunsAtOnce("BEGIN IMMEDIATE; ROLLBACK"); }
  // False in the rare case that a process was paused while it updated the index of SQLite's log.
  bool Readable() { return RunsAtOnce("SELECT * FROM progress"); }
  bool Behind() { return stored() < produced.size(); }
  bool AwaitCaughtUp() {
    return process::EventuallyReaches(produced.size(), [this] { return stored(); });
  }

  Rows produced;  // the events that should take effect, in order

 private:
  bool RunsAtOnce(const char* sql) {
    sqlite3_busy_timeout(database_, 0);
    return sqlite3_exec(database_, sql, nullptr, nullptr, nullptr) == SQLITE_OK;
  }

  sqlite3* database_ = nullptr;
};

// Process::Pause waits only for the main thread. Another thread could still lock a file after it.
void PauseAllThreads(const Process& process) {
  process.Pause();
  const std::string threads = absl::StrCat("/proc/", process.pid(), "/task");
  for (const auto& thread : std::filesystem::directory_iterator(threads)) {
    const pid_t id = std::stoi(thread.path().filename());
    EXPECT_TRUE(Eventually([id] { return StateOf(id) == 'T' || !Alive(id); }));
  }
}

class EventConsumerTest : public ProcessTest {
 protected:
  void SetUp() override {
    if (Process({"/bin/sh", "-c", "command -v redis-server"}).Wait().status != 0)
      SKIP_OUTSIDE_CI("redis-server is not installed; run tests/setup.sh ci");
    int tries = 0;
    do {
      port_ = absl::StrCat(FreePorts(1)[0]);
    } while (!StartRedis() && ++tries < 20);
    ASSERT_TRUE(redis_.running()) << redis_.out();
    cluster_ = std::make_unique<Cluster>(process::ClusterOptions{.flags = {"--ttl-max=1h"}});
    std::filesystem::create_directory(Path("sums"));
    for (std::uint32_t i = 0; i < kPartitions; ++i)
      files_.push_back(std::make_unique<PartitionFile>(Path(absl::StrCat("sums/", i, ".db"))));
  }
  void TearDown() override {
    if (!HasFailure()) return;
    for (const auto& [name, consumer] : consumers_)
      std::printf("Consumer %c:\n%s", name, consumer.err().c_str());
  }

  // False if the port is taken. The test kills only processes, so Redis need not sync.
  bool StartRedis() {
    redis_ = Process({"/bin/sh", "-c", "exec redis-server \"$@\"", "sh", "--bind", "127.0.0.1",
                      "--port", port_, "--dir", Path(""), "--save", "", "--appendonly", "yes",
                      "--appendfsync", "no"});
    return Eventually([&] {
             return !redis_.running() || absl::StrContains(redis_.out(), "Ready to accept");
           }) &&
           redis_.running();
  }

  Process& Start(char name, const std::string& ttl = "2s") {
    return consumers_[name] = Process({kConsumer, "consume", "127.0.0.1", port_,
                                       "tenure://" + cluster_->endpoints(), Path("sums"), ttl});
  }

  Process Producer(const std::string& lines) const {
    return Process({kConsumer, "produce", "127.0.0.1", port_}, {.input = lines});
  }
  // Makes the next events. Each has an amount of its own, so no two can be confused.
  std::string NextEvents(int count) {
    std::string lines;
    for (int i = 0; i < count; ++i) {
      const std::string account = absl::StrCat("a", ++events_ % 101);
      const int cents = events_ % 3 == 0 ? -events_ : events_;
      const std::string event = absl::StrCat(account, " ", cents);
      files_[PartitionOf(account, kPartitions)]->produced.push_back(event);
      sums_[account] += cents;
      absl::StrAppend(&lines, event, "\n");
    }
    return lines;
  }
  static void Finish(Process producer) {
    const Result result = producer.Wait();
    EXPECT_EQ(result.status, 0) << result.err;
  }
  void Produce(int count) { Finish(Producer(NextEvents(count))); }

  // The partitions that this consumer was the last to take, with their tokens.
  std::map<std::uint32_t, Revision> PartitionsOf(char name) const {
    std::map<std::uint32_t, std::map<Revision, char>> takers;
    for (const auto& [taker, consumer] : consumers_) {
      const Rows lines = absl::StrSplit(consumer.err(), '\n');
      for (const std::string& line : lines) {
        unsigned number = 0;
        unsigned long long token = 0;
        if (std::sscanf(line.c_str(), "takes partition %u with token %llu", &number, &token) == 2)
          takers[number][token] = taker;
      }
    }
    std::map<std::uint32_t, Revision> partitions;
    for (const auto& [number, tokens] : takers) {
      if (tokens.rbegin()->second == name) partitions[number] = tokens.rbegin()->first;
    }
    return partitions;
  }
  bool HasStoredEvents(char name) {
    for (const auto& [number, token] : PartitionsOf(name)) {
      if (files_[number]->writer() == token) return true;
    }
    return false;
  }
  // Keeps the stream going until the consumer has stored events in a partition that it owns.
  bool StreamUntilWorking(char name) {
    return Eventually([&] {
      Produce(250);
      return HasStoredEvents(name);
    });
  }
  bool AwaitNoPartitions(char name) const {
    return Eventually([&] { return PartitionsOf(name).empty(); });
  }
  // Fails the test if a partition ends with fewer or more effects than events.
  bool AwaitAllStored() {
    for (const auto& file : files_) {
      EXPECT_TRUE(file->AwaitCaughtUp());
      EXPECT_EQ(file->stored(), file->produced.size()) << "events were lost or applied twice";
      if (HasFailure()) return false;
    }
    return true;
  }

  // Pauses the consumer in the middle of a burst: one of its partitions has stored a part of the
  // burst, and is inside a transaction or between two. Repeats the burst until that succeeds.
  bool PauseInMidStream(char name, bool in_transaction) {
    Process& consumer = consumers_.at(name);
    const auto try_one_burst = [&] {
      if (!AwaitAllStored()) return false;
      const std::map<std::uint32_t, Revision> owned = PartitionsOf(name);
      std::map<std::uint32_t, std::uint64_t> before;
      for (const auto& [number, token] : owned) before[number] = files_[number]->stored();
      Process producer = Producer(NextEvents(4000));
      bool caught = false;
      const auto caught_or_over = [&] {
        PauseAllThreads(consumer);
        if (!std::all_of(files_.begin(), files_.end(), [](auto& f) { return f->Readable(); })) {
          consumer.Resume();
          return false;
        }
        bool behind = false;
        for (const auto& [number, token] : owned) {
          PartitionFile& file = *files_[number];
          if (!file.Behind()) continue;
          behind = true;
          caught |= file.stored() > before[number] && file.writer() == token &&
                    file.Locked() == in_transaction;
        }
        if (!caught) consumer.Resume();
        return caught || !behind;
      };
      EXPECT_TRUE(Eventually(caught_or_over));
      Finish(std::move(producer));
      return caught;
    };
    return Eventually([&] { return try_one_burst() || HasFailure(); }) && !HasFailure();
  }

  void KillInTransaction(char name) {
    ASSERT_TRUE(PauseInMidStream(name, /*in_transaction=*/true));
    consumers_.at(name).Kill();
    Produce(5000);
    ASSERT_TRUE(AwaitAllStored());
  }

  void PauseBeyondTtl(char name, bool in_transaction) {
    ASSERT_TRUE(PauseInMidStream(name, in_transaction));
    std::map<std::uint32_t, bool> blocked;
    for (const auto& [number, token] : PartitionsOf(name))
      blocked[number] = files_[number]->Locked();
    Produce(5000);
    ASSERT_TRUE(AwaitNoPartitions(name));
    for (std::uint32_t i = 0; i < kPartitions; ++i) {
      ASSERT_TRUE(blocked[i] || files_[i]->AwaitCaughtUp())
          << "the paused consumer has no transaction on partition " << i << ", but blocks it";
    }
    consumers_.at(name).Resume();
    ASSERT_TRUE(Eventually([&] { return !PartitionsOf(name).empty(); }));
    ASSERT_TRUE(StreamUntilWorking(name));
  }

  // Ends the consumers first, so that no late write escapes the comparison.
  void ExpectEachEffectOnceAndInOrder() {
    EXPECT_TRUE(AwaitAllStored());
    for (auto& [name, consumer] : consumers_) {
      if (!consumer.running()) continue;
      consumer.Signal(SIGTERM);
      EXPECT_EQ(consumer.Wait().status, 0) << name;
    }
    Rows stored;
    for (const auto& file : files_) {
      const Rows effects = file->Run("SELECT event FROM effects ORDER BY rowid");
      EXPECT_TRUE(effects == file->produced)
          << effects.size() << " effects differ from " << file->produced.size() << " events";
      for (const std::string& row : file->Run("SELECT account || ' ' || cents FROM sums"))
        stored.push_back(row);
    }
    Rows expected;
    for (const auto& [account, cents] : sums_)
      expected.push_back(absl::StrCat(account, " ", cents));
    EXPECT_THAT(stored, UnorderedElementsAreArray(expected));
  }

  std::string port_;
  Process redis_;
  std::unique_ptr<Cluster> cluster_;
  std::vector<std::unique_ptr<PartitionFile>> files_;
  std::map<char, Process> consumers_;
  std::map<std::string, std::int64_t> sums_;
  int events_ = 0;
};

TEST_F(EventConsumerTest, SumsAreExactWhileConsumersAreKilledPausedAndAdded) {
  Start('a');
  Start('b');
  ASSERT_TRUE(StreamUntilWorking('a') && StreamUntilWorking('b'));
  Start('c');
  ASSERT_TRUE(StreamUntilWorking('c'));
  ASSERT_NO_FATAL_FAILURE(KillInTransaction('a'));
  ASSERT_NO_FATAL_FAILURE(PauseBeyondTtl('b', /*in_transaction=*/false));
  Start('d');
  ASSERT_TRUE(StreamUntilWorking('d'));
  ASSERT_NO_FATAL_FAILURE(PauseBeyondTtl('c', /*in_transaction=*/true));
  ASSERT_NO_FATAL_FAILURE(KillInTransaction('b'));
  std::printf("%d events during the faults\n", events_);
  while (events_ < 100'000) Produce(std::min(4000, 100'000 - events_));
  ExpectEachEffectOnceAndInOrder();
}

TEST_F(EventConsumerTest, ConsumerContinuesAfterRedisRestarts) {
  Process& consumer = Start('a');
  ASSERT_TRUE(StreamUntilWorking('a'));
  Produce(4000);
  redis_.Kill();
  ASSERT_TRUE(consumer.AwaitErr("Redis: Connection refused"));
  const Result unsent = Producer("alice 1\n").Wait();
  EXPECT_EQ(unsent.status, 1);
  EXPECT_THAT(unsent.err, HasSubstr("Redis: Connection refused"));
  ASSERT_TRUE(StartRedis()) << redis_.out();
  Produce(1000);
  ExpectEachEffectOnceAndInOrder();
}

// The TTL is longer than the test waits, so the partitions move only because their owner leaves.
TEST_F(EventConsumerTest, SigtermHandsOverPartitions) {
  Process& leaving = Start('a', "1h");
  ASSERT_TRUE(StreamUntilWorking('a'));
  Start('b', "1h");
  Produce(4000);
  leaving.Signal(SIGTERM);
  EXPECT_EQ(leaving.Wait().status, 0);
  Produce(1000);
  ExpectEachEffectOnceAndInOrder();
}

TEST_F(EventConsumerTest, MalformedEventsAreSetAsideAndLaterEventsTakeEffect) {
  const Rows malformed = {"", "a1", "a1 ", " 5", "a1 five", "a1 5 5", "a1 1.5", "a1 2147483648"};
  std::string lines = NextEvents(200);
  for (const std::string& line : malformed) absl::StrAppend(&lines, line, "\n");
  Finish(Producer(lines + NextEvents(200)));
  Start('a');
  ExpectEachEffectOnceAndInOrder();
  Rows rejected;
  for (const auto& file : files_) {
    for (const std::string& body : file->Run("SELECT body FROM rejected")) rejected.push_back(body);
  }
  EXPECT_THAT(rejected, UnorderedElementsAreArray(malformed));
}

TEST_F(EventConsumerTest, BatchThatFailsHalfwayStoresNeitherEffectsNorOffset) {
  PartitionFile& file = *files_[0];
  file.Run(R"(CREATE TRIGGER fault BEFORE INSERT ON effects WHEN (SELECT count(*) FROM effects) = 3
    BEGIN SELECT RAISE(ABORT, 'planted fault'); END)");
  Produce(400);
  ASSERT_TRUE(Start('a').AwaitErr("SQLite: planted fault"));
  ASSERT_EQ(file.stored(), 0u);
  ASSERT_THAT(file.Run("SELECT last_id FROM progress"), ElementsAre("0"));
  file.Run("DROP TRIGGER fault");
  ExpectEachEffectOnceAndInOrder();
}

TEST_F(EventConsumerTest, OwnerStoresNothingOnceTheFenceIsHigherThanItsToken) {
  PartitionFile& file = *files_[0];
  Process& consumer = Start('a');
  ASSERT_TRUE(Eventually([&] { return file.Number("SELECT fence FROM progress") > 0; }));
  file.Run("UPDATE progress SET fence = 1 << 53");
  Produce(400);
  ASSERT_THAT(file.produced, Not(IsEmpty()));
  ASSERT_TRUE(Eventually([&] {
    return file.stored() > 0 || absl::StrContains(consumer.err(), "partition 0: ABORTED");
  }));
  EXPECT_EQ(file.stored(), 0u);
}

TEST_F(EventConsumerTest, CommandsOfTheManualPrintTheSums) {
  const auto run = [&](const std::string& name, int addresses) {
    std::string script = manual::Block(name);
    const int replaced = absl::StrReplaceAll(
        {{"6379", port_}, {"127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403", cluster_->endpoints()}},
        &script);
    if (replaced != addresses) return Result{.err = "the page has other addresses"};
    return Process(
               {"/bin/sh", "-ec", "cd \"$0\"; PATH=$1:$PATH; " + script, Path(""), TENURE_BIN_DIR})
        .Wait();
  };
  const Result started = run("streams_start_consumers", 3);
  ASSERT_EQ(started.status, 0) << started.err;
  EXPECT_TRUE(
      Eventually([&] { return run("streams_print_sums", 0).out == "alice|200\nbob|100\n"; }));
}

TEST_F(EventConsumerTest, WrongArgumentsEndTheProgramWithAMessage) {
  const auto consume = [&](const std::string& port, const std::string& directory) {
    return Process({kConsumer, "consume", "127.0.0.1", port, "memory:", directory}).Wait();
  };
  EXPECT_EQ(Process({kConsumer}).Wait().status, 64);
  EXPECT_THAT(consume("65536", Path("sums")).err, HasSubstr("usage: "));
  const Result result = consume(port_, Path("missing"));
  EXPECT_EQ(result.status, 1);
  EXPECT_THAT(result.err, HasSubstr("there is no directory"));
}

}  // namespace
}  // namespace tenure::process
