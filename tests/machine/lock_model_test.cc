// Compares the machine with LockModel on long random command sequences. They cover all lock modes,
// and attempts with and without a lock.
#include "lock_model.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "machine/machine.h"
#include "tenure/command.h"
#include "tests/support/status.h"

namespace tenure::machine {
namespace {

constexpr std::int64_t kMs = 1'000'000;
constexpr std::int64_t kTtl = 1'000'000'000 * kMs;

class LockModelTest : public ::testing::TestWithParam<int> {
 protected:
  struct Client {
    SessionId session = 0;
    InstanceKey key;
    Sequence last = 0;
  };

  void SetUp() override {
    Genesis genesis;
    genesis.machine_version = 1 + static_cast<std::uint32_t>(GetParam()) % kNewestMachineVersion;
    genesis.limits.cleanup_per_entry = 1'000'000;
    genesis.limits.ttl_max_ns = kTtl;
    ASSERT_OK(machine_.Start(genesis, 0));
    for (std::size_t i = 0; i < 5; ++i) clients_.push_back(Opened(i));
  }
  std::uint64_t Below(std::uint64_t n) { return random_() % n; }
  bool Chance(std::uint64_t percent) { return Below(100) < percent; }
  // A random duration of up to `ms` milliseconds. A unique offset keeps two timers from being due
  // at the same time.
  std::int64_t Soon(std::uint64_t ms) {
    return static_cast<std::int64_t>(1 + Below(ms)) * kMs + ++offset_ns_;
  }

  Client Opened(std::size_t i) {
    Client client;
    client.key = {1, ++keys_};
    Command open;
    open.key = client.key;
    // Half of the sessions expire during the test.
    const std::int64_t ttl = Chance(50) ? kTtl : 1000 * kMs + Soon(8000);
    if (ttl < kTtl) model_.dues[i] = model_.now + ttl;
    open.operation = OpenSession{ttl, ""};
    client.session = std::get<SessionOpened>(Apply(open).result).session;
    return client;
  }
  Reply Apply(const Command& command) {
    Applied applied = machine_.Apply(model_.now, {command});
    events_ = std::move(applied.events);
    FinishCleanUp();
    return std::move(applied.replies[0]);
  }
  // Applies empty entries until clean-up is finished.
  void FinishCleanUp() {
    while (machine_.HasBacklog()) {
      for (SessionEvent& event : machine_.Apply(model_.now, {}).events) {
        events_.push_back(std::move(event));
      }
    }
  }
  Reply Execute(std::size_t client, Operation operation) {
    Command command;
    command.session = clients_[client].session;
    command.key = clients_[client].key;
    command.sequence = ++clients_[client].last;
    command.acknowledged_through = command.sequence - 1;
    command.events_seen_through = machine_.revision();
    command.operation = std::move(operation);
    return Apply(command);
  }
  // Advances the time, and stops at each due timer.
  void Advance(std::int64_t ns) {
    const std::int64_t end = model_.now + ns;
    while (!HasFatalFailure() && model_.NextDue() <= end) AdvanceTo(model_.NextDue());
    if (!HasFatalFailure()) AdvanceTo(end);
  }
  void AdvanceTo(std::int64_t time) {
    events_ = machine_.Apply(time, {}).events;
    std::vector<std::size_t> ended;
    for (const auto& [client, due] : model_.dues) {
      if (due <= time) ended.push_back(client);
    }
    model_.AdvanceTo(time);
    FinishCleanUp();
    CompareEvents();
    for (const std::size_t client : ended) {
      if (!HasFatalFailure()) clients_[client] = Opened(client);
      ++reply_counts_["expired"];
    }
  }

  std::size_t ClientOf(SessionId session) const {
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      if (clients_[i].session == session) return i;
    }
    return clients_.size();
  }
  void RecordToken(std::size_t client, Sequence sequence, Revision token) {
    ASSERT_GT(token, last_token_);
    last_token_ = token;
    model_.SetToken(client, sequence, token);
  }
  // Checks one grant of the machine: its token is new, and its fences and seats match the model.
  void CheckGrant(std::size_t client, Sequence sequence, const LockGranted& grant) {
    const auto expected = std::find_if(
        model_.granted.begin(), model_.granted.end(),
        [&](const auto& each) { return each.client == client && each.sequence == sequence; });
    ASSERT_NE(expected, model_.granted.end())
        << "unexpected grant: client " << client << ", sequence " << sequence;
    RecordToken(client, sequence, grant.token);
    for (std::size_t i = 0; i < expected->shared.size(); ++i) {
      const std::string& name = expected->shared[i];
      if (!name.empty()) model_.first.emplace(name, grant.token);
      const Revision fence = name.empty() ? 0 : model_.first.at(name);
      const std::vector<Revision>& fences = grant.fences;
      ASSERT_EQ(fences.empty() ? grant.fence : fences.at(i), fence) << "the fence of " << name;
    }
    std::set<std::uint64_t> seats;
    for (const SeatRange& range : grant.seats) {
      for (std::uint64_t i = 0; i < range.count; ++i) seats.insert(range.first + i);
    }
    if (seats.empty() && !expected->seats.empty()) seats.insert(grant.seat);  // a single permit
    ASSERT_EQ(seats, expected->seats);
    ASSERT_EQ(grant.seat, seats.empty() ? 0 : *seats.begin());
    model_.granted.erase(expected);
    ++grants_;
  }
  void CompareEvents() {
    std::set<std::string> event_texts;
    for (const SessionEvent& event : events_) {
      const std::size_t client = ClientOf(event.session);
      if (const auto* grant = std::get_if<LockGrantedEvent>(&event.body)) {
        CheckGrant(client, grant->acquire,
                   {grant->token, grant->fence, grant->seat, 1, grant->fences, grant->seats});
      } else if (const auto* lost = std::get_if<LockLostEvent>(&event.body)) {
        event_texts.insert(absl::StrCat("lost ", client, " ", lost->acquire));
      } else if (const auto* over = std::get_if<WaitEndedEvent>(&event.body)) {
        event_texts.insert(absl::StrCat("over ", client, " ", over->acquire));
      } else if (const auto* outcome = std::get_if<OperationEndedEvent>(&event.body)) {
        event_texts.insert(
            absl::StrCat("outcome ", client, " ", outcome->begin, " ", outcome->key));
      } else if (const auto* start = std::get_if<AttemptStartedEvent>(&event.body)) {
        event_texts.insert(absl::StrCat(client, " ", start->begin, " ", start->key, " started ",
                                        start->attempts, " ", start->point));
        RecordToken(client, start->begin, start->token);
        attempts_.push_back({start->key, start->token, client});
      }
      if (HasFatalFailure()) return;
    }
    ASSERT_EQ(event_texts, model_.event_texts);
    ASSERT_TRUE(model_.granted.empty()) << "the machine missed a grant that the model made";
    model_.event_texts.clear();
    for (const std::string& name : Names()) {
      const auto seen = std::get<LockDescription>(machine_.Query(GetLock{name}).result);
      ASSERT_EQ(seen.waiting, model_.Waiting(name)) << name;
      const auto delay = model_.delays.find(name);
      ASSERT_EQ(seen.delay != 0, delay != model_.delays.end()) << name;
      if (seen.delay != 0) {
        ASSERT_EQ(seen.delay_left_ns, delay->second - model_.now) << name;
      }
      const LockModel::Request* holder = model_.Holder(name, std::nullopt);
      ASSERT_EQ(seen.holder.session == 0, holder == nullptr) << name;
      if (holder == nullptr) continue;
      const LockModel::Request* exclusive = model_.Holder(name, LockMode::kExclusive);
      ASSERT_EQ(seen.shares == 0, exclusive != nullptr) << name;
      ASSERT_EQ(seen.permits, model_.Taken(name));
      if (exclusive == nullptr) continue;
      ASSERT_EQ(seen.holder.token, exclusive->token);
      const auto part = std::find_if(
          exclusive->parts.begin(), exclusive->parts.end(),
          [&wanted = name](const LockModel::Part& each) { return each.name == wanted; });
      ASSERT_EQ(std::max<std::uint64_t>(1, seen.holds), part->holds);
    }
    CompareRecords();
  }
  void CompareRecords() {
    ASSERT_EQ(machine_.key_count(), model_.records.size());
    for (const auto& [key, record] : model_.records) {
      const auto seen =
          std::get<OperationDescription>(machine_.Query(GetOperation{"", key}).result);
      const bool running = record.attempt && !model_.Overdue(record);
      ASSERT_EQ(seen.state, record.failed ? OperationState::kFailed
                            : record.done ? OperationState::kDone
                            : running     ? OperationState::kInProgress
                                          : OperationState::kClaimable)
          << key;
      ASSERT_EQ(seen.holder.session,
                record.attempt ? clients_[record.attempt->client].session : SessionId{0})
          << key;
      ASSERT_EQ(seen.holder.token, record.attempt ? record.attempt->token : Revision{0}) << key;
      ASSERT_EQ(seen.lock, record.attempt ? record.attempt->lock : "") << key;
      ASSERT_EQ(seen.waiting, record.queue.size() + record.awaiting.size()) << key;
      ASSERT_EQ(seen.attempts, record.attempts) << key;
      ASSERT_EQ(seen.fingerprint, record.fingerprint) << key;
      ASSERT_EQ(seen.point, record.point) << key;
      ASSERT_EQ(seen.response, record.response) << key;
      const std::int64_t expires = record.expires;
      ASSERT_EQ(seen.expires_in_ns, expires == kWaitForever ? expires : expires - model_.now)
          << key;
    }
  }
  static std::vector<std::string> Names() { return {"a", "b", "c", "s", "t"}; }
  static std::vector<std::string> Keys() { return {"k0", "k1", "k2"}; }
  std::string Show(const Reply& reply) const {
    if (reply.code == ReplyCode::kConflict) return "conflict";
    if (reply.code == ReplyCode::kMismatch) return "mismatch";
    if (reply.code == ReplyCode::kNotHeld) return "not held";
    if (reply.code == ReplyCode::kAbsent) return "absent";
    if (reply.code != ReplyCode::kOk) return reply.message;
    if (const auto* granted = std::get_if<LockGranted>(&reply.result)) {
      return granted->holds > 1 ? absl::StrCat("again ", granted->holds) : "granted";
    }
    if (const auto* held = std::get_if<LockHeld>(&reply.result)) {
      return absl::StrCat("held ", held->waiting);
    }
    if (const auto* queued = std::get_if<LockQueued>(&reply.result)) {
      return absl::StrCat("queued ", queued->ahead);
    }
    if (const auto* released = std::get_if<LockReleased>(&reply.result)) {
      return absl::StrCat("released ", released->holds);
    }
    if (std::holds_alternative<WaitCancelled>(reply.result)) return "cancelled";
    if (std::holds_alternative<LockBroken>(reply.result)) return "broken";
    if (const auto* started = std::get_if<AttemptStarted>(&reply.result)) {
      return absl::StrCat("started ", started->attempts, " ", started->point);
    }
    if (const auto* progress = std::get_if<AttemptInProgress>(&reply.result)) {
      const SessionId holder = progress->holder.session;
      return absl::StrCat("progress ", holder == 0 ? "-" : absl::StrCat(ClientOf(holder)), " ",
                          progress->ends_in_ns, " ", progress->ahead, " ", progress->held_back_ns);
    }
    if (const auto* done = std::get_if<OperationDone>(&reply.result)) {
      return absl::StrCat("done ", done->failed, " ", done->response, " ", done->expires_in_ns);
    }
    if (const auto* extended = std::get_if<AttemptExtended>(&reply.result)) {
      return absl::StrCat("extended ", extended->ends_in_ns);
    }
    if (std::holds_alternative<AttemptFinished>(reply.result)) return "finished";
    if (std::holds_alternative<OperationForgotten>(reply.result)) return "removed";
    return "something else";
  }
  void Compare(std::size_t client, const Reply& reply, const std::string& expected,
               bool acquires = false) {
    ASSERT_EQ(Show(reply), expected);
    ++reply_counts_[expected.substr(0, expected.find(' '))];
    if (acquires && expected == "granted") {
      CheckGrant(client, clients_[client].last, std::get<LockGranted>(reply.result));
    }
    if (!HasFatalFailure()) CompareEvents();
  }

  void AskOne(std::size_t client) {
    AcquireLock acquire{Names()[Below(5)], 0, ""};
    const bool semaphore = acquire.name == "s" || (acquire.name == "t" && Chance(50));
    if (!Chance(30)) acquire.wait_ns = Chance(50) ? kWaitForever : Soon(3000);
    acquire.owner = Chance(50) ? "o" : "";
    if (semaphore) {
      acquire.mode = LockMode::kPermits;
      acquire.total = 4;
      acquire.permits = 1 + Below(4);
    } else {
      acquire.mode = Chance(50) ? LockMode::kShared : LockMode::kExclusive;
      acquire.reentrant = !acquire.owner.empty() && Chance(70);
      if (acquire.mode == LockMode::kExclusive && Chance(50)) acquire.delay_ns = Soon(800);
    }
    const Reply reply = Execute(client, acquire);
    const bool forever = acquire.wait_ns == kWaitForever;
    const std::string expected =
        model_.Acquire({client,
                        clients_[client].last,
                        {{acquire.name, acquire.mode}},
                        acquire.permits,
                        acquire.total,
                        acquire.delay_ns,
                        acquire.owner,
                        forever ? kWaitForever : model_.now + acquire.wait_ns},
                       acquire.wait_ns, acquire.reentrant);
    Compare(client, reply, expected, /*acquires=*/true);
  }
  void AskForAll(std::size_t client) {
    AcquireAll all{{}, 0, "", Chance(50) ? "o" : ""};
    if (!Chance(30)) all.wait_ns = Chance(50) ? kWaitForever : Soon(3000);
    std::vector<LockModel::Part> parts;
    for (const char* name : {"a", "b", "c", "t"}) {
      if (Chance(50)) continue;
      const LockMode mode = Chance(50) ? LockMode::kShared : LockMode::kExclusive;
      all.locks.push_back({name, mode});
      parts.push_back({name, mode});
    }
    if (parts.empty()) return;
    const auto exclusive = [](const auto& part) { return part.mode == LockMode::kExclusive; };
    if (Chance(50) && std::any_of(parts.begin(), parts.end(), exclusive)) all.delay_ns = Soon(800);
    const Reply reply = Execute(client, all);
    const bool forever = all.wait_ns == kWaitForever;
    const std::string expected =
        model_.Acquire({client, clients_[client].last, parts, 0, 0, all.delay_ns, all.owner,
                        forever ? kWaitForever : model_.now + all.wait_ns},
                       all.wait_ns, false);
    Compare(client, reply, expected, /*acquires=*/true);
  }
  void ReleaseOrChangeHold(std::size_t client) {
    // Picks a hold of this client. Rarely it picks another client's hold, so that a release or
    // downgrade is refused.
    std::vector<std::pair<std::string, Revision>> held;
    for (const LockModel::Request& request : model_.requests) {
      for (const LockModel::Part& part : request.parts) {
        if (part.held && (request.client == client || Chance(5))) {
          held.emplace_back(part.name, request.token);
        }
      }
    }
    if (held.empty()) return;
    const auto [name, token] = held[Below(held.size())];
    switch (Below(8)) {
      case 0:
        return Compare(client, Execute(client, Downgrade{name, token}),
                       model_.Downgrade(client, name, token));
      case 1:
        return Compare(client, Execute(client, BreakLock{ObjectKind::kLock, "", name, token, ""}),
                       model_.Break(name, token));
      default:
        return Compare(client, Execute(client, ReleaseLock{name, token}),
                       model_.Release(client, name, token));
    }
  }
  void Begin(std::size_t client) {
    const std::size_t key = Below(3);
    tenure::Begin begin{"", Keys()[key], Chance(95) ? "f" : "g"};
    if (Chance(60)) begin.deadline_ns = Soon(1500);
    begin.retention_ns = Soon(5000);
    if (!Chance(40)) begin.wait_ns = Chance(50) ? kWaitForever : Soon(3000);
    // All attempts on a key should name the same lock. Usually picks that lock, but sometimes
    // another or none.
    if (!Chance(25)) begin.lock = Names()[Chance(80) ? key : Below(5)];
    const Reply reply = Execute(client, begin);
    const std::string expected = model_.Ask(client, clients_[client].last, begin);
    if (const auto* started = std::get_if<AttemptStarted>(&reply.result)) {
      RecordToken(client, clients_[client].last, started->token);
      attempts_.push_back({begin.key, started->token, client});
    }
    Compare(client, reply, expected);
  }
  // Sends a Checkpoint, Extend, BreakLock or FinishAttempt for a recent attempt: usually this
  // client's last attempt, and rarely another client's.
  void ContinueAttempt(std::size_t client) {
    for (std::size_t i = attempts_.size(), past = 0; i-- > 0 && past < 20; ++past) {
      const auto& [key, token, whose] = attempts_[i];
      if (whose != client ? !Chance(2) : Chance(10)) continue;
      switch (Below(8)) {
        case 0: {
          const Checkpoint checkpoint{"", key, token, absl::StrCat("p", Below(9))};
          return Compare(client, Execute(client, checkpoint), model_.Store(client, checkpoint));
        }
        case 1: {
          const Extend extend{"", key, token, Chance(20) ? kWaitForever : Soon(1500)};
          return Compare(client, Execute(client, extend), model_.RunExtend(client, extend));
        }
        case 2: {
          const BreakLock broken{ObjectKind::kOperation, "", key, token, ""};
          return Compare(client, Execute(client, broken), model_.Break(key, token));
        }
        default: {
          const FinishAttempt finish{"", key, token, static_cast<Outcome>(Below(3)), "r"};
          return Compare(client, Execute(client, finish), model_.Finish(client, finish));
        }
      }
    }
  }
  void AskOfKey(std::size_t client) {
    const std::string key = Keys()[Below(3)];
    if (Chance(50)) return Compare(client, Execute(client, Forget{"", key}), model_.Remove(key));
    AwaitOperation await{"", key, Chance(30) ? 0 : Chance(50) ? kWaitForever : Soon(3000)};
    const Reply reply = Execute(client, await);
    Compare(client, reply, model_.Await(client, clients_[client].last, await));
  }
  void BreakDelay(std::size_t client) {
    if (model_.delays.empty()) return;
    const std::string name = model_.delays.begin()->first;
    const auto seen = std::get<LockDescription>(machine_.Query(GetLock{name}).result);
    const BreakLock broken{ObjectKind::kLock, "", name, seen.delay, ""};
    Compare(client, Execute(client, broken), model_.EndDelay(name));
    ++reply_counts_["delay"];
  }
  void Close(std::size_t client) {
    Command close;
    close.session = clients_[client].session;
    close.key = clients_[client].key;
    close.operation = CloseSession{};
    ASSERT_TRUE(std::holds_alternative<SessionClosed>(Apply(close).result));
    model_.End(client, /*expired=*/false);
    ++reply_counts_["closed"];
    CompareEvents();
    if (!HasFatalFailure()) clients_[client] = Opened(client);
  }

  Machine machine_;
  LockModel model_;
  std::mt19937 random_{static_cast<std::uint32_t>(GetParam())};
  std::vector<Client> clients_;
  std::vector<SessionEvent> events_;
  struct Attempted {
    std::string key;
    Revision token;
    std::size_t client;
  };
  std::vector<Attempted> attempts_;  // all attempts so far
  std::uint64_t keys_ = 0;
  std::int64_t offset_ns_ = 0;
  Revision last_token_ = 0;
  std::uint64_t grants_ = 0;
  std::map<std::string, int> reply_counts_;
};

TEST_P(LockModelTest, RandomLockAndKeyCommandsGiveSameResultsAsReferenceModel) {
  for (int turn = 0; turn < 5'000; ++turn) {
    const std::size_t client = Below(clients_.size());
    const std::uint64_t what = Below(100);
    if (what < 25) Advance(Soon(Chance(20) ? 2000 : 100));
    if (!HasFatalFailure()) {
      if (what < 35) {
        AskOne(client);
      } else if (what < 42) {
        AskForAll(client);
      } else if (what < 58) {
        Begin(client);
      } else if (what < 62) {
        AskOfKey(client);
      } else if (what < 65) {
        if (clients_[client].last == 0) continue;
        const Sequence sequence =
            clients_[client].last - Below(std::min<Sequence>(clients_[client].last, 9));
        Compare(client, Execute(client, CancelWait{sequence}), model_.Cancel(client, sequence));
      } else if (what < 67) {
        Close(client);
      } else if (what < 71) {
        BreakDelay(client);
      } else if (what < 79) {
        ContinueAttempt(client);
      } else {
        ReleaseOrChangeHold(client);
      }
    }
    if (HasFatalFailure()) FAIL() << "seed " << GetParam() << ", turn " << turn;
  }
  for (const char* word :
       {"granted",   "queued",   "held",    "again",    "released", "conflict", "not",
        "cancelled", "broken",   "closed",  "expired",  "started",  "progress", "done",
        "extended",  "finished", "removed", "mismatch", "absent",   "delay"}) {
    EXPECT_GT(reply_counts_[word], 0) << "the workload never produced: " << word;
  }
  EXPECT_GT(grants_, 200u);
  for (std::size_t client = 0; client < clients_.size() && !HasFatalFailure(); ++client) {
    Close(client);
  }
  Advance(100'000 * kMs);
  EXPECT_EQ(machine_.lock_count(), 0u);
  EXPECT_EQ(machine_.key_count(), 0u);
}

INSTANTIATE_TEST_SUITE_P(Seeds, LockModelTest, ::testing::Range(1, 4));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, LockModelTest, ::testing::Range(4, 11));

}  // namespace
}  // namespace tenure::machine
