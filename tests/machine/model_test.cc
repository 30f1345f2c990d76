// Compares the machine with Model, and with other machines, on long random command sequences.
#include "model.h"

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "machine/machine.h"
#include "tests/support/status.h"
#include "workload.h"

namespace tenure::machine {
namespace {

class ModelTest : public ::testing::TestWithParam<int> {
 protected:
  static Genesis MakeGenesis(int seed) {
    Genesis genesis;
    genesis.machine_version = 1 + static_cast<std::uint32_t>(seed) % kNewestMachineVersion;
    genesis.grants_from_ns = seed % 2 == 0 ? 0 : 5'000 * kMillisecond;
    genesis.limits.window = 16;
    genesis.limits.cleanup_per_entry = 1'000'000;
    return genesis;
  }

  // Records a grant. Each token must be unique, and greater than all earlier tokens.
  void Grant(Model& model, Workload& workload, Revision token, Model::GrantId who,
             const std::string& name) {
    EXPECT_TRUE(model.grants.emplace(token, who).second) << "two grants got the same token";
    EXPECT_GT(token, last_token_);
    last_token_ = token;
    workload.names_[token] = name;
    ++granted_;
  }

  void ExpectSameLocks(const Machine& machine, const Model& model) {
    const auto list = std::get<LockList>(machine.Query(ListLocks{}).result);
    std::vector<LockDescription> held;
    for (const LockDescription& lock : list.locks) {
      // Ignores locks without a holder or waiter, which the machine keeps only because they are in
      // its queue of deferred grants.
      if (lock.holder.session != 0 || lock.waiting != 0) held.push_back(lock);
    }
    auto it = model.locks.begin();
    for (const LockDescription& lock : held) {
      while (it != model.locks.end() && it->second.election) ++it;
      ASSERT_NE(it, model.locks.end());
      EXPECT_EQ(lock.name, it->first);
      EXPECT_EQ(lock.holder.session, it->second.holder.first);
      EXPECT_EQ(lock.waiting, it->second.queue.size());
      const auto whole = std::get<LockDescription>(machine.Query(GetLock{lock.name}).result);
      auto waiter = it->second.queue.begin();
      for (const LockWaiter& shown : whole.waiters) {
        EXPECT_EQ(shown.session, (waiter++)->who.first) << "the waiters are not in arrival order";
      }
      ++it;
    }
    while (it != model.locks.end() && it->second.election) ++it;
    EXPECT_EQ(it, model.locks.end());
  }

  static void ExpectSameOperations(const Machine& machine, const Model& model) {
    ASSERT_EQ(machine.key_count(), model.operations.size());
    for (const auto& [key, record] : model.operations) {
      const auto seen = std::get<OperationDescription>(machine.Query(GetOperation{"", key}).result);
      ASSERT_EQ(seen.holder.session, record.holder.first);
      ASSERT_EQ(seen.attempts, record.attempts);
      ASSERT_EQ(seen.waiting, record.queue.size() + record.awaiting.size());
      ASSERT_EQ(seen.fingerprint, record.fingerprint);
      ASSERT_EQ(seen.point, record.point);
      ASSERT_EQ(seen.response, record.response);
      const bool running = record.holder.first != 0 && !record.overdue;
      ASSERT_EQ(seen.state, record.failed ? OperationState::kFailed
                            : record.done ? OperationState::kDone
                            : running     ? OperationState::kInProgress
                                          : OperationState::kClaimable);
    }
  }

  // Compares each election's leader, candidates and changes. Also copies the revisions of the
  // changes into the model.
  static void ExpectSameElections(const Machine& machine, Model& model) {
    for (auto& [name, election] : model.locks) {
      if (!election.election) continue;
      const auto seen = std::get<ElectionDescription>(machine.Query(GetElection{name, 0}).result);
      ASSERT_EQ(seen.leader.session, election.holder.first);
      ASSERT_EQ(seen.waiting, election.queue.size());
      auto waiter = election.queue.begin();
      for (const Candidate& candidate : seen.candidates) {
        ASSERT_EQ(Model::GrantId(candidate.session, candidate.campaign), waiter->who);
        ASSERT_EQ(candidate.priority, (waiter++)->priority);
      }
      ASSERT_EQ(seen.changes.size(), std::min<std::size_t>(32, election.changes.size()));
      for (std::size_t i = 1; i <= seen.changes.size(); ++i) {
        const Change& change = seen.changes[seen.changes.size() - i];
        Model::RecordedChange& happened = election.changes[election.changes.size() - i];
        ASSERT_EQ(change.kind, happened.kind);
        ASSERT_EQ(change.session, happened.session);
        ASSERT_TRUE(happened.revision == 0 || happened.revision == change.revision);
        happened.revision = change.revision;
      }
    }
  }

  // Applies one entry to the machine and the model. Each command gets its own entry, so that the
  // model learns the tokens from one command's events before the next command runs.
  void Step(Machine& machine, Model& model, Workload& workload, const Entry& entry) {
    std::vector<Command> none;
    Compare(machine.Apply(entry.stamp, {}), {}, entry.stamp, model, workload);
    ExpectSameElections(machine, model);
    for (const Command& command : entry.commands) {
      Compare(machine.Apply(entry.stamp, {command}), {command}, entry.stamp, model, workload);
      ExpectSameElections(machine, model);
    }
    ExpectSameLocks(machine, model);
    ExpectSameOperations(machine, model);
  }

  void Compare(const Applied& applied, const std::vector<Command>& commands, std::int64_t stamp,
               Model& model, Workload& workload) {
    model.event_texts.clear();
    model.PassTime(stamp);
    for (std::size_t i = 0; i < commands.size(); ++i) {
      const Command& command = commands[i];
      const Reply& reply = applied.replies[i];
      const auto* opened = std::get_if<SessionOpened>(&reply.result);
      const SessionId id = opened == nullptr ? 0 : opened->session;
      const std::string expected = model.Run(command, id);
      ASSERT_EQ(Model::Show(reply), expected)
          << "session " << command.session << " sequence " << command.sequence << " operation "
          << command.operation.index();
      ++reply_counts_[expected.substr(0, expected.find(' '))];
      if (opened != nullptr) workload.Opened(command, id);
      const Revision token = Workload::TokenOf(reply);
      // The token is already known if the reply answers a cancel, or is a kept reply.
      if (token != 0 && model.grants.count(token) == 0) {
        const std::string* name = Workload::NameOf(command);
        ASSERT_NE(name, nullptr);
        Grant(model, workload, token, {command.session, command.sequence}, *name);
      }
    }
    std::vector<std::string> event_texts;
    Revision last = 0;
    for (const SessionEvent& event : applied.events) {
      EXPECT_GT(event.revision, last);
      last = event.revision;
      event_texts.push_back(Model::Show(event));
      const Workload::Given given = Workload::TokenOf(event);
      if (given.token != 0) {
        Grant(model, workload, given.token, {event.session, given.asked}, given.name);
      }
    }
    ASSERT_EQ(event_texts, model.event_texts);
  }

  Revision last_token_ = 0;
  std::uint64_t granted_ = 0;
  std::map<std::string, int> reply_counts_;
};

TEST_P(ModelTest, RandomCommandsGiveSameResultsAsReferenceModel) {
  const Genesis genesis = MakeGenesis(GetParam());
  Machine machine;
  ASSERT_OK(machine.Start(genesis, 0));
  Model model(genesis.grants_from_ns, genesis.limits.window, genesis.machine_version);
  Workload workload(static_cast<std::uint32_t>(GetParam()), &model.grants);
  Entry entry;
  for (int i = 0; i < 6000; ++i) {
    entry = workload.Next();
    Step(machine, model, workload, entry);
    if (HasFatalFailure() || HasNonfatalFailure())
      FAIL() << "seed " << GetParam() << " entry " << i;
  }
  for (const char* word :
       {"granted",    "queued",    "held",      "released", "cancelled", "ended",    "renewed",
        "closed",     "forgotten", "limit",     "not",      "wrong",     "invalid",  "opened",
        "proclaimed", "observed",  "observing", "absent",   "started",   "progress", "done",
        "extended",   "finished",  "removed",   "conflict", "mismatch"}) {
    EXPECT_GT(reply_counts_[word], 0) << "the workload never produced: " << word;
  }
  EXPECT_GT(granted_, 250u);
  // Once all sessions and keys have expired, no hold or wait may be left.
  entry.commands.clear();
  entry.stamp += 100'000 * kMillisecond;
  Step(machine, model, workload, entry);
  entry.stamp += 100'000 * kMillisecond;
  Step(machine, model, workload, entry);
  EXPECT_EQ(machine.session_count(), 0u);
  EXPECT_EQ(machine.key_count(), 0u);
  EXPECT_EQ(machine.lock_count(), 0u);
  EXPECT_FALSE(machine.HasDeadline());
}

TEST_P(ModelTest, EventsStayOrderedAndCleanupFinishesWithOneCleanupStepPerEntry) {
  std::vector<Applied> applied;
  std::vector<std::uint64_t> hashes;
  const std::vector<Entry> log = RandomLog(GetParam(), TightGenesis(1), 2000, &applied, &hashes);
  Revision last = 0;
  std::map<SessionId, bool> dead;
  for (const Applied& one : applied) {
    for (const SessionEvent& event : one.events) {
      EXPECT_GT(event.revision, last);
      last = event.revision;
      EXPECT_FALSE(dead[event.session]) << "an event after the session's end";
      dead[event.session] = std::holds_alternative<SessionEndedEvent>(event.body);
    }
  }
  Machine machine;
  ASSERT_OK(machine.Start(TightGenesis(1), 0));
  for (const Entry& entry : log) machine.Apply(entry.stamp, entry.commands);
  // Without further commands, all holds and waits end.
  std::int64_t stamp = log.back().stamp + 100'000 * kMillisecond;
  machine.Apply(stamp, {});
  for (int i = 0; i < 10'000 && machine.HasBacklog(); ++i) machine.Apply(stamp, {});
  // The keys that dead sessions had attempted expire one retention period later.
  stamp += 100'000 * kMillisecond;
  machine.Apply(stamp, {});
  for (int i = 0; i < 10'000 && machine.HasBacklog(); ++i) machine.Apply(stamp, {});
  EXPECT_FALSE(machine.HasBacklog());
  EXPECT_EQ(machine.lock_count(), 0u);
  EXPECT_FALSE(machine.HasDeadline());
}

TEST_P(ModelTest, T9_ReplayingSameLogGivesSameHashAndRepliesAfterEachEntry) {
  std::vector<Applied> applied;
  std::vector<std::uint64_t> hashes;
  const std::vector<Entry> log = RandomLog(GetParam(), TightGenesis(3), 2000, &applied, &hashes);
  Machine machine;
  ASSERT_OK(machine.Start(TightGenesis(3), 0));
  // The replay also runs a read after each entry, which must change nothing. Abseil seeds each hash
  // table differently, so a result that depends on iteration order would differ between the two
  // machines.
  for (std::size_t i = 0; i < log.size(); ++i) {
    const Applied again = machine.Apply(log[i].stamp, log[i].commands);
    machine.Query(ListLocks{});
    ASSERT_EQ(machine.StateHash(), hashes[i]) << "entry " << i;
    ASSERT_EQ(again.events.size(), applied[i].events.size());
    for (std::size_t c = 0; c < again.replies.size(); ++c) {
      ASSERT_EQ(Model::Show(again.replies[c]), Model::Show(applied[i].replies[c]));
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, ModelTest, ::testing::Range(1, 4));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, ModelTest, ::testing::Range(4, 11));

TEST(StateHashTest, T9_HashDependsOnCommandOrderTimestampAndArguments) {
  const auto hash = [](auto change) {
    Machine machine;
    EXPECT_OK(machine.Start({}, 0));
    std::vector<Command> commands;
    for (const std::uint64_t key : {1, 2}) {
      Command open;
      open.key = {1, key};
      open.operation = OpenSession{10'000 * kMillisecond, ""};
      commands.push_back(open);
    }
    for (const std::uint64_t id : {1, 2}) {
      Command acquire;
      acquire.session = id;
      acquire.key = {1, id};
      acquire.sequence = 1;
      acquire.operation = AcquireLock{absl::StrCat("l", id), 0, "v"};
      commands.push_back(acquire);
    }
    std::int64_t stamp = 5;
    change(commands, stamp);
    machine.Apply(stamp, commands);
    return machine.StateHash();
  };
  const std::uint64_t base = hash([](auto&, auto&) {});
  EXPECT_EQ(hash([](auto&, auto&) {}), base);
  EXPECT_NE(hash([](auto& c, auto&) { std::swap(c[2], c[3]); }), base);
  EXPECT_NE(hash([](auto&, auto& stamp) { ++stamp; }), base);
  EXPECT_NE(hash([](auto& c, auto&) { std::get<AcquireLock>(c[3].operation).value = "w"; }), base);
  EXPECT_NE(hash([](auto& c, auto&) { std::get<AcquireLock>(c[3].operation).name = "m"; }), base);
  EXPECT_NE(hash([](auto& c, auto&) { std::get<OpenSession>(c[0].operation).ttl_ns++; }), base);
}

}  // namespace
}  // namespace tenure::machine
