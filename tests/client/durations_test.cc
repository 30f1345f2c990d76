// Checks what the public headers say of durations: passes each edge value (negative, zero, huge
// ...) to each duration parameter of the API, on virtual time. The last test fails if a public
// header has a duration that this file does not name.
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <limits>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/durations_scene.h"
#include "client/fixture.h"
#include "client/public_durations.h"
#include "gmock/gmock.h"
#include "tenure/errors.h"
#include "tests/support/status.h"

namespace tenure::durations_test {
namespace {

using absl::Duration;
using absl::Status;
using ::testing::AnyOf;
using ::testing::HasSubstr;

constexpr Duration kZero = absl::ZeroDuration();
constexpr Duration kLate = absl::Milliseconds(-1);
constexpr Duration kInfinite = absl::InfiniteDuration();
constexpr Duration kNsMax = absl::Nanoseconds(std::numeric_limits<std::int64_t>::max());
constexpr Duration Years(std::int64_t years) { return absl::Hours(years * 365 * 24); }

// ---- The table's columns: the edge values, and the effect that each must have

enum Effect {
  kRefused,    // kInvalidArgument at once, also while the cluster is silent
  kAccepted,   // OK. The row checks which value the cluster applied
  kNoWait,     // returns without waiting for the cluster
  kOpens,      // like kNoWait, but first waits up to 5 s if the implicit session is not open
  kTry,        // kAborted, or kUnavailable after the 5 s of a try
  kShortWait,  // kAborted or kUnavailable, within the 2 s that a cancel may take
  kEndless,    // waits as long as it takes, and then succeeds
};

struct Meaning {
  Effect negative, zero, fraction, nanosecond, huge, infinite;
};
constexpr Meaning kTimeout = {kNoWait, kNoWait, kNoWait, kNoWait, kEndless, kEndless};
constexpr Meaning kChange = {kOpens, kOpens, kNoWait, kNoWait, kEndless, kEndless};
constexpr Meaning kWait = {kTry, kTry, kShortWait, kShortWait, kEndless, kEndless};
constexpr Meaning kPeriod = {kRefused, kRefused, kRefused, kAccepted, kAccepted, kAccepted};
constexpr Meaning kTtl = {kRefused, kRefused, kRefused, kAccepted, kAccepted, kRefused};
constexpr Meaning kDelay = {kRefused, kAccepted, kAccepted, kAccepted, kRefused, kRefused};
constexpr Meaning kHint = {kEndless, kEndless, kEndless, kEndless, kEndless, kEndless};
constexpr Meaning kMemberOption = {kRefused, kRefused, kRefused, kRefused, kRefused, kRefused};

std::vector<std::pair<Duration, Effect>> Cells(const Meaning& meaning) {
  return {{-kInfinite, meaning.negative},
          {Years(-1'000'000'000), meaning.negative},
          {kLate, meaning.negative},
          {kZero, meaning.zero},
          {absl::Nanoseconds(0.25), meaning.fraction},
          {absl::Nanoseconds(1), meaning.nanosecond},
          {Years(200), meaning.huge},
          {kNsMax - absl::Nanoseconds(1), meaning.huge},
          {kNsMax + absl::Nanoseconds(2), meaning.huge},
          {Years(1'000'000'000), meaning.huge},
          {kInfinite, meaning.infinite}};
}

// ---- The table's rows: one call for each duration parameter or field

struct Row {
  const char* name;
  Meaning meaning;
  Status (*call)(Scene& s);
};

// For requests that a one-member cluster or the local backend refuses. Treats a refusal as success,
// because it is an answer.
Status Answered(const Status& answer) {
  return KindOf(answer) == ErrorKind::kRefused ? absl::OkStatus() : answer;
}
Status Answered(const absl::StatusOr<ClusterStatus>& answer) { return Answered(answer.status()); }

// Expects that the cluster gives the attempt at "k" at least the duration `deadline`. The tolerance
// of one year is for the huge values.
Status Lasts(Scene& s, Duration deadline) {
  const absl::StatusOr<OperationDescription> key = s.store().Get("k");
  if (!key.ok()) return key.status();
  EXPECT_GE(absl::Nanoseconds(key->ends_in_ns) + Years(1), std::min(deadline, kNsMax));
  return absl::OkStatus();
}

// Fails if the cluster drops the outcome of "k" within a minute despite a long `retention`.
Status IsKept(Scene& s, Duration retention) {
  if (retention < absl::Hours(1)) return absl::OkStatus();
  s.node().SleepFor(absl::Minutes(1));
  return s.store().Wait("k", {.wait = kZero}).status();
}

Status Execute(Scene& s, ExecuteOptions options) {
  const auto work = [](Attempt& /*attempt*/) { return std::string("done"); };
  return s.store().Execute("k", "", work, std::move(options)).status();
}

Status Call(Scene& s, const CallOptions& options) {
  std::optional<Status> status;
  const auto done = [&](const absl::StatusOr<Reply>& reply) { status = reply.status(); };
  s.node().loop().Drive([&] { s.c.backend()->Call({.operation = ListLocks{}}, options, done); },
                        [&] { return status.has_value(); });
  return *status;
}

// Each call first prepares what it needs, and only then calls s.Edge() for the duration, because
// Edge() starts the timing and may cut the network.
// clang-format off
constexpr Row kRows[] = {
  {"Attempt::Abandon(timeout)", kTimeout, [](Scene& s) { return s.Begin().Abandon(s.Edge()); }},
  {"Attempt::Checkpoint(timeout)", kTimeout,
   [](Scene& s) { return s.Begin().Checkpoint("p", s.Edge()); }},
  {"Attempt::Complete(timeout)", kTimeout,
   [](Scene& s) { return s.Begin().Complete("r", s.Edge()); }},
  {"Attempt::Extend(timeout)", kTimeout,
   [](Scene& s) { return s.Begin().Extend(absl::Hours(1), s.Edge()); }},
  {"Attempt::Fail(timeout)", kTimeout,
   [](Scene& s) { return s.Begin().Fail(absl::NotFoundError("no"), s.Edge()); }},
  {"CallOptions::timeout", kTimeout, [](Scene& s) { return Call(s, {.timeout = s.Edge()}); }},
  {"CallOptions::eager_for", kHint,
   [](Scene& s) { return Call(s, {.timeout = kInfinite, .eager_for = s.Edge()}); }},
  {"Admin::AddMember(timeout)", kTimeout,
   [](Scene& s) { return Answered(s.c.AddMember("n1", "n1:1", s.Edge())); }},
  {"Admin::BreakAttempt(timeout)", kTimeout, [](Scene& s) {
     const Attempt attempt = s.Begin();
     return s.c.BreakAttempt(attempt.scope(), "k", attempt.token(), "why", s.Edge());
   }},
  {"Admin::BreakLeadership(timeout)", kTimeout, [](Scene& s) {
     const Leadership lead = *s.c.election("e").Campaign();
     return s.c.BreakLeadership("e", lead.term(), "why", s.Edge());
   }},
  {"Admin::BreakLock(timeout)", kTimeout, [](Scene& s) {
     const LockGuard guard = *s.c.mutex("a").Lock();
     return s.c.BreakLock("a", guard.token(), "why", s.Edge());
   }},
  {"Admin::ListElections(timeout)", kTimeout,
   [](Scene& s) { return s.c.ListElections("", 9, s.Edge()).status(); }},
  {"Admin::ListHolders(timeout)", kTimeout,
   [](Scene& s) { return s.c.ListHolders({.name = "a"}, s.Edge()).status(); }},
  {"Coordinator::ListValues(timeout)", kTimeout,
   [](Scene& s) { return s.c.ListValues({}, s.Edge()).status(); }},
  {"SharedValue::Get(timeout)", kTimeout,
   [](Scene& s) { return s.c.shared_value("v").Get(s.Edge()).status(); }},
  {"WriteOptions::timeout", kChange,
   [](Scene& s) { return s.c.shared_value("v").Erase({.timeout = s.Edge()}); }},
  {"Admin::ListLocks(timeout)", kTimeout,
   [](Scene& s) { return s.c.ListLocks("", 9, s.Edge()).status(); }},
  {"Admin::CheckReady(timeout)", kTimeout, [](Scene& s) { return s.c.CheckReady(s.Edge()); }},
  {"Admin::InitCluster(timeout)", kTimeout,
   [](Scene& s) { return s.c.InitCluster(s.Edge()); }},
  {"Admin::ListQuotas(timeout)", kTimeout,
   [](Scene& s) { return s.c.ListQuotas(s.Edge()).status(); }},
  {"Admin::ListSessions(timeout)", kTimeout,
   [](Scene& s) { return s.c.ListSessions(0, 9, s.Edge()).status(); }},
  {"Admin::PromoteMember(timeout)", kTimeout,
   [](Scene& s) { return Answered(s.c.PromoteMember("n1", s.Edge())); }},
  {"Admin::RemoveMember(timeout)", kTimeout,
   [](Scene& s) { return Answered(s.c.RemoveMember("n2", s.Edge())); }},
  {"Admin::ReplaceMember(timeout)", kTimeout,
   [](Scene& s) { return Answered(s.c.ReplaceMember("n2", "n1", "n1:1", s.Edge())); }},
  {"Admin::ReadHistory(timeout)", kTimeout,
   [](Scene& s) { return s.c.ReadHistory({}, s.Edge()).status(); }},
  {"Admin::ChangeHistory(timeout)", kTimeout,
   [](Scene& s) { return s.c.ChangeHistory({}, s.Edge()).status(); }},
  {"Admin::SetHistory(timeout)", kTimeout,
   [](Scene& s) { return s.c.SetHistory({}, s.Edge()).status(); }},
  {"Admin::SetLimits(timeout)", kTimeout,
   [](Scene& s) { return s.c.SetLimits({.sessions = 99}, s.Edge()).status(); }},
  {"Admin::SetQuota(timeout)", kChange,
   [](Scene& s) { return Answered(s.c.SetQuota({.whose = "b", .locks = 9}, s.Edge())); }},
  {"Coordinator::Shutdown(limit)", kTimeout, [](Scene& s) {
     const LockGuard guard = *s.c.mutex("a").Lock();
     return s.c.Shutdown(s.Edge());
   }},
  {"Admin::Status(timeout)", kTimeout,
   [](Scene& s) { return Answered(s.c.Status(s.Edge())); }},
  {"Admin::TransferLeadership(timeout)", kTimeout,
   [](Scene& s) { return Answered(s.c.TransferLeadership("n1", s.Edge())); }},
  {"Election::Describe(timeout)", kTimeout,
   [](Scene& s) { return s.c.election("e").Describe(s.Edge()).status(); }},
  {"IdempotencyStore::Forget(timeout)", kChange, [](Scene& s) {
     const Status status = s.store().Forget("k", s.Edge());
     return absl::IsNotFound(status) ? absl::OkStatus() : status;
   }},
  {"IdempotencyStore::Get(timeout)", kTimeout,
   [](Scene& s) { return s.Busy().idempotency("i").Get("k", s.Edge()).status(); }},
  {"IdempotencyStore::List(timeout)", kTimeout,
   [](Scene& s) { return s.store().List("", 9, s.Edge()).status(); }},
  {"Leadership::HandOver(timeout)", kTimeout, [](Scene& s) {
     Leadership lead = *s.c.election("e").Campaign();
     Session other = *s.c.OpenSession({.ttl = absl::Minutes(1)});
     other.election("e").Campaign({}, [](const absl::StatusOr<Leadership>& /*lead*/) {});
     s.node().SleepFor(absl::Milliseconds(10));
     const Candidate next = s.c.election("e").Describe()->candidates.at(0);
     return lead.HandOver(next, s.Edge());
   }},
  {"Leadership::Proclaim(timeout)", kTimeout,
   [](Scene& s) { return s.c.election("e").Campaign()->Proclaim("v", s.Edge()); }},
  {"Leadership::Resign(timeout)", kTimeout,
   [](Scene& s) { return s.c.election("e").Campaign()->Resign(s.Edge()); }},
  {"LockGuard::Reserve(lasts)", kDelay,
   [](Scene& s) { return s.c.mutex("a").Lock()->Reserve(s.Edge()); }},
  {"LockGuard::Reserve(timeout)", kTimeout,
   [](Scene& s) { return s.c.mutex("a").Lock()->Reserve(absl::Minutes(1), s.Edge()); }},
  {"LockGuard::Unlock(timeout)", kTimeout,
   [](Scene& s) { return s.c.mutex("a").Lock()->Unlock(s.Edge()); }},
  {"LockSetGuard::Unlock(timeout)", kTimeout,
   [](Scene& s) { return s.c.AcquireAll({{"a"}, {"b"}})->Unlock(s.Edge()); }},
  {"Member::Leave(limit)", kTimeout, [](Scene& s) { return s.OneOfThree().Leave(s.Edge()); }},
  {"Member::Shutdown(limit)", kTimeout, [](Scene& s) {
     Member& member = s.OneOfThree();
     const LockGuard guard = *member.coordinator(Scene::Options()).mutex("a").Lock();
     return member.Shutdown(s.Edge());
   }},
  {"Mutex::Inspect(timeout)", kTimeout,
   [](Scene& s) { return s.c.mutex("a").Inspect(s.Edge()).status(); }},
  {"RecoverOptions::timeout", kTimeout,
   [](Scene& s) { return Answered(s.c.RecoverMember("n1", {.timeout = s.Edge()})); }},
  {"Semaphore::Inspect(timeout)", kTimeout,
   [](Scene& s) { return s.c.semaphore("s", 1).Inspect(s.Edge()).status(); }},
  {"Session::Close(timeout)", kTimeout,
   [](Scene& s) { return s.c.OpenSession({.ttl = absl::Minutes(1)})->Close(s.Edge()); }},
  {"SessionOptions::open_timeout", kTimeout,
   [](Scene& s) { return s.c.OpenSession({.open_timeout = s.Edge()}).status(); }},
  {"SharedMutex::Downgrade(timeout)", kTimeout, [](Scene& s) {
     LockGuard guard = *s.c.shared_mutex("a").Lock();
     return s.c.shared_mutex("a").Downgrade(guard, s.Edge());
   }},
  {"SharedMutex::Inspect(timeout)", kTimeout,
   [](Scene& s) { return s.c.shared_mutex("a").Inspect(s.Edge()).status(); }},

  {"AcquireAllOptions::wait", kWait,
   [](Scene& s) { return s.Busy().AcquireAll({{"a"}, {"b"}}, {.wait = s.Edge()}).status(); }},
  {"BeginOptions::wait", kWait, [](Scene& s) {
     const auto begun = s.Busy().idempotency("i").Begin("k", "", {.wait = s.Edge()});
     const bool busy = begun.ok() && begun->state == Begun::State::kInProgress;
     return busy ? absl::AbortedError("in progress") : begun.status();
   }},
  {"CampaignOptions::wait", kWait,
   [](Scene& s) { return s.Busy().election("e").Campaign({.wait = s.Edge()}).status(); }},
  {"ExecuteOptions::wait", kWait, [](Scene& s) {
     s.Busy();
     return Execute(s, {.wait = s.Edge()});
   }},
  {"LockOptions::wait", kWait,
   [](Scene& s) { return s.Busy().mutex("a").Lock({.wait = s.Edge()}).status(); }},
  {"Observer::Next(wait)", kWait, [](Scene& s) {
     Observer observer = s.Busy().mutex("a").Observe();
     EXPECT_OK(observer.Next());
     return observer.Next(s.Edge()).status();
   }},
  {"AcquireOptions::wait", kWait,
   [](Scene& s) { return s.Busy().semaphore("s", 1).Acquire({.wait = s.Edge()}).status(); }},
  {"WaitOptions::wait", kWait,
   [](Scene& s) { return s.Busy().idempotency("i").Wait("k", {.wait = s.Edge()}).status(); }},

  {"Attempt::Extend(deadline)", kPeriod, [](Scene& s) {
     Attempt attempt = s.Begin();
     const Status status = attempt.Extend(s.Edge());
     return status.ok() ? Lasts(s, s.value()) : status;
   }},
  {"BeginOptions::deadline", kPeriod, [](Scene& s) {
     const auto begun = s.store().Begin("k", "", {.deadline = s.Edge()});
     return begun.ok() ? Lasts(s, s.value()) : begun.status();
   }},
  {"BeginOptions::retention", kPeriod, [](Scene& s) {
     auto begun = s.store().Begin("k", "", {.retention = s.Edge()});
     const Status status = begun.ok() ? begun->attempt.Complete("r") : begun.status();
     return status.ok() ? IsKept(s, s.value()) : status;
   }},
  {"ExecuteOptions::deadline", kPeriod,
   [](Scene& s) { return Execute(s, {.deadline = s.Edge()}); }},
  {"ExecuteOptions::retention", kPeriod, [](Scene& s) {
     const Status status = Execute(s, {.retention = s.Edge()});
     return status.ok() ? IsKept(s, s.value()) : status;
   }},

  {"SessionOptions::ttl", kTtl, [](Scene& s) {
     const absl::StatusOr<Session> session = s.c.OpenSession({.ttl = s.Edge()});
     if (!session.ok()) return session.status();
     EXPECT_EQ(session->ttl(), std::clamp(s.value(), absl::Seconds(1), absl::Seconds(60)));
     return session->status();
   }},

  {"AcquireAllOptions::lock_delay", kDelay,
   [](Scene& s) { return s.c.AcquireAll({{"a"}, {"b"}}, {.lock_delay = s.Edge()}).status(); }},
  {"LockOptions::lock_delay", kDelay,
   [](Scene& s) { return s.c.mutex("a").Lock({.lock_delay = s.Edge()}).status(); }},

  {"MemberOptions::election_timeout_max", kMemberOption,
   [](Scene& s) { return s.StartMember({.election_timeout_max = s.Edge()}); }},
  {"MemberOptions::election_timeout_min", kMemberOption,
   [](Scene& s) { return s.StartMember({.election_timeout_min = s.Edge()}); }},
  {"MemberOptions::heartbeat_interval", kMemberOption,
   [](Scene& s) { return s.StartMember({.heartbeat_interval = s.Edge()}); }},
  {"MemberOptions::ttl_max", kMemberOption,
   [](Scene& s) { return s.StartMember({.ttl_max = s.Edge()}); }},
};
// clang-format on

void Check(const Row& row, Setting setting, Duration value, Effect effect) {
  SCOPED_TRACE(absl::StrCat(row.name, " = ", absl::FormatDuration(value), ", ", NameOf(setting)));
  Scene scene(setting, value);
  if (effect == kAccepted && scene.silent()) return;
  // How long the call is watched before it counts as blocked. Longer than every built-in timeout of
  // the client.
  constexpr Duration kWatched = absl::Seconds(6);
  std::optional<Status> status = scene.Run(row.call, effect == kAccepted ? Years(1) : kWatched);
  const bool returned = status.has_value();
  const Duration took = scene.took();
  if (!returned) status = scene.Unblock();
  ASSERT_TRUE(status.has_value()) << "the call never returns";
  SCOPED_TRACE(status->ToString());
  const absl::StatusCode code = status->code();
  using enum absl::StatusCode;
  switch (effect) {
    case kRefused:
      EXPECT_EQ(code, kInvalidArgument);
      EXPECT_EQ(took, kZero);
      return;
    case kAccepted:
      EXPECT_EQ(code, kOk);
      return;
    case kNoWait:
    case kOpens:
      if (effect == kOpens && setting == Setting::kSilentWithoutSession) {
        EXPECT_EQ(took, absl::Seconds(5));
      } else {
        EXPECT_LE(took, absl::Milliseconds(50));
      }
      EXPECT_THAT(code, AnyOf(kOk, kUnavailable, kDeadlineExceeded));
      EXPECT_TRUE(!scene.local() || code == kOk);
      EXPECT_TRUE(!scene.silent() || code != kOk);
      return;
    case kTry:
      EXPECT_EQ(code, scene.silent() ? kUnavailable : kAborted);
      EXPECT_LE(took, scene.silent() ? absl::Milliseconds(5050) : absl::Milliseconds(50));
      return;
    case kShortWait:
      EXPECT_THAT(code, AnyOf(kUnavailable, scene.silent() ? kUnavailable : kAborted));
      EXPECT_LE(took, scene.silent() ? absl::Milliseconds(2050) : absl::Milliseconds(50));
      return;
    case kEndless:
      EXPECT_EQ(code, kOk);
      EXPECT_EQ(returned, !scene.silent() && row.meaning.zero != kTry);
      return;
  }
}

class DurationTableTest : public ::testing::TestWithParam<Setting> {};

TEST_P(DurationTableTest, EachEdgeValueHasItsDocumentedEffect) {
  for (const Row& row : kRows) {
    for (const auto& [value, effect] : Cells(row.meaning)) Check(row, GetParam(), value, effect);
  }
}

INSTANTIATE_TEST_SUITE_P(, DurationTableTest,
                         ::testing::Values(Setting::kLocal, Setting::kAnswering, Setting::kSilent,
                                           Setting::kSilentWithoutSession),
                         [](const auto& each) { return NameOf(each.param); });

// ---- Cases that the table does not cover

using DurationTest = client_internal::ClientTest;
using client_internal::Fate;

TEST_F(DurationTest, UnlockWithANegativeTimeoutReturnsAtOnceAndFinishesInTheBackground) {
  LockGuard guard = *Lock(client_, "a");
  CutOff();
  EXPECT_EQ(guard.Unlock(kLate).code(), absl::StatusCode::kDeadlineExceeded);
  Heal();
  EXPECT_OK(Lock(rival_, "a", {.wait = absl::Seconds(1)}));
}

TEST_F(DurationTest, LockDelayOfExactlyOneHourIsAccepted) {
  EXPECT_OK(Lock(client_, "a", {.lock_delay = absl::Hours(1)}));
}

TEST_F(DurationTest, TransferLeadershipWithoutATargetUsesOneTimeoutForBothRequests) {
  net_->latency = absl::Seconds(3);
  net_->fate = [](const Command& command) {
    return client_internal::Is<GetStatus>(command) ? Fate::kSlow : Fate::kLoseRequest;
  };
  EXPECT_FALSE(client_.TransferLeadership("", absl::Seconds(5)).ok());
  EXPECT_GT(net_->Count<ChangeMembers>(), 0u);
  EXPECT_EQ(world_.now(), absl::Seconds(5));
}

TEST_F(DurationTest, ClockDriftIsClampedAndNanIsRefused) {
  constexpr double kEnd = std::numeric_limits<double>::infinity();
  EXPECT_EQ(Open({.clock_drift_max = -kEnd}).remaining(), absl::Seconds(10));
  EXPECT_EQ(Open({.clock_drift_max = kEnd}).remaining(), absl::Nanoseconds(3'333'333'333));
  const Status refused =
      client_.OpenSession({.clock_drift_max = std::numeric_limits<double>::quiet_NaN()}).status();
  EXPECT_EQ(refused.code(), absl::StatusCode::kInvalidArgument) << refused;
}

TEST_F(DurationTest, RetryAfterIsZeroIfNegativeAndInfiniteBeyond292Years) {
  const auto hint = [](Duration after) {
    return RetryAfter(WithRetryAfter(absl::ResourceExhaustedError("full"), after));
  };
  for (const Duration after : {-kInfinite, kLate, kZero}) EXPECT_EQ(hint(after), kZero);
  EXPECT_EQ(hint(Years(200)), Years(200));
  for (const Duration after : {Years(300), kInfinite}) EXPECT_EQ(hint(after), kInfinite);
}

TEST_F(DurationTest, ElectionRunRetriesWithinMinutesDespiteAnInfiniteRetryAfter) {
  net_->script = WithRetryAfter(absl::ResourceExhaustedError("full"), kInfinite);
  SetFateOfFirst<Campaign>(1, Fate::kScript);
  std::stop_source stop;
  const auto lead = [&stop](Leadership& /*leadership*/) { stop.request_stop(); };
  world_.After(absl::Minutes(2), [&stop] { stop.request_stop(); });
  EXPECT_OK(client_.election("e").Run({.cancel = stop.get_token()}, lead));
  EXPECT_EQ(net_->Count<Campaign>(), 2u);
}

// ---- Durations in the API of the simulator (tenure::testing)

using tenure::testing::VirtualNode;
using tenure::testing::World;

// Runs the simulation until `*happened` is true, for one second at most. Returns `*happened`.
bool Soon(World& world, const bool* happened) {
  return world.RunUntil([happened] { return *happened; }, absl::Seconds(1));
}

bool WritesSoon(World& world, VirtualNode& node) {
  bool written = false;
  const std::unique_ptr<Storage> storage = node.NewStorage();
  EXPECT_OK(storage->Open({"a", 1}));
  storage->Write({}, [&written](const Status& /*status*/) { written = true; });
  return Soon(world, &written);
}

bool TurnsAgainSoon(World& world, VirtualNode& node) {
  bool turned = false;
  node.loop().Post([] {});
  world.RunFor(kZero);
  node.loop().Post([&turned] { turned = true; });
  return Soon(world, &turned);
}

// Runs a cluster of two for a second. Returns the number of messages that arrived.
std::uint64_t Deliveries(World& world, const tenure::testing::LinkOptions& link) {
  world.network().SetDefaults(link);
  const auto n1 = world.AddNode("n1").StartMember({.id = "n1", .cluster = "n1=n1:1,n2=n2:1"});
  const auto n2 = world.AddNode("n2").StartMember({.id = "n2", .cluster = "n1=n1:1,n2=n2:1"});
  world.RunFor(absl::Seconds(1));
  return world.network().messages_delivered();
}

struct StreamEnd final : tenure::testing::ClientStreamSink {
  void OnConnected() override {}
  void OnMessage(ServerMessage /*message*/) override {}
  void OnClosed(Status /*why*/) override { closed = true; }
  bool closed = false;
};

struct KitRow {
  const char* names;  // the parameters that this row covers, separated by spaces
  bool (*is_short)(World& world, VirtualNode& node, Duration d);
};

// clang-format off
constexpr KitRow kKitRows[] = {
  {"World::After(delay)", [](World& world, VirtualNode& /*node*/, Duration d) {
     bool ran = false;
     world.After(d, [&ran] { ran = true; });
     return Soon(world, &ran);
   }},
  {"World::RunFor(duration)", [](World& world, VirtualNode& node, Duration d) {
     bool ran = false;
     const Instant before = node.loop().Now();
     world.After(absl::Hours(1), [&ran] { ran = true; });
     world.RunFor(d);
     EXPECT_TRUE(node.loop().Now().Reached(before));
     return !ran;
   }},
  {"World::RunUntil(limit)", [](World& world, VirtualNode& /*node*/, Duration d) {
     bool ran = false;
     world.After(absl::Hours(1), [&ran] { ran = true; });
     return !world.RunUntil([&ran] { return ran; }, d);
   }},
  {"World::RandomDuration(min) World::RandomDuration(max)",
   [](World& world, VirtualNode& /*node*/, Duration d) {
     EXPECT_LE(world.RandomDuration(-kInfinite, d), std::max(d, kZero));
     return world.RandomDuration(kZero, d) < absl::Seconds(1);
   }},
  {"VirtualNode::SleepFor(duration)", [](World& world, VirtualNode& node, Duration d) {
     world.After(absl::Seconds(1), [&node] { node.Kill(); });  // ends a long sleep
     node.SleepFor(d);
     return node.alive();
   }},
  {"VirtualNode::JumpClock(by)", [](World& world, VirtualNode& node, Duration d) {
     bool fired = false;
     const TimerHandle timer = node.loop().At(node.loop().Now() + Years(1), [&] { fired = true; });
     for (int i = 0; i < 2; ++i) node.JumpClock(tenure::testing::Clock::kBoottime, d);
     return !Soon(world, &fired);
   }},
  {"VirtualNode::SetTurnCost(cost)", [](World& world, VirtualNode& node, Duration d) {
     node.SetTurnCost(d);
     return TurnsAgainSoon(world, node);
   }},
  {"NodeOptions::turn_cost", [](World& world, VirtualNode& /*node*/, Duration d) {
     return TurnsAgainSoon(world, world.AddNode("b", {.turn_cost = d}));
   }},
  {"VirtualDisk::SetLatency(min) VirtualDisk::SetLatency(max)",
   [](World& world, VirtualNode& node, Duration d) {
     node.disk().SetLatency(d, d);
     return WritesSoon(world, node);
   }},
  {"DiskOptions::latency_min DiskOptions::latency_max",
   [](World& world, VirtualNode& /*node*/, Duration d) {
     return WritesSoon(world, world.AddNode("b", {.disk = {.latency_min = d, .latency_max = d}}));
   }},
  {"LinkOptions::latency_min LinkOptions::latency_max",
   [](World& world, VirtualNode& /*node*/, Duration d) {
     return Deliveries(world, {.latency_min = d, .latency_max = d}) > 0;
   }},
  {"LinkOptions::duplicate_delay", [](World& world, VirtualNode& /*node*/, Duration d) {
     const std::uint64_t arrived = Deliveries(world, {.duplication = 1, .duplicate_delay = d});
     return arrived > world.network().messages_sent();
   }},
  {"VirtualNetwork::set_stream_timeout(timeout)", [](World& world, VirtualNode& node, Duration d) {
     StreamEnd end;
     world.network().set_stream_timeout(d);
     world.network().SetLinks(node.name(), "n1:1", /*up=*/false);
     const auto stream = world.network().Connect(node, "n1:1", &end);
     return Soon(world, &end.closed);
   }},
};
// clang-format on

TEST(TestKitDurationTest, SimulatorTreatsNegativeDurationsAsShortAndHugeOnesAsLong) {
  for (const KitRow& row : kKitRows) {
    for (const auto& [value, effect] : Cells(kTimeout)) {
      World world(1);
      VirtualNode& node = world.AddNode("a");
      world.RunFor(absl::Seconds(
          1));  // makes the clock non-zero, so that adding a huge duration can overflow
      EXPECT_EQ(row.is_short(world, node, value), effect == kNoWait) << row.names << " " << value;
    }
  }
}

// ---- Every public duration is tested

constexpr const char* kElsewhere[] = {
    // Covered by a DurationTest above
    "WithRetryAfter(after)",
    // Only passed on to Observer::Next and BeginOptions, which have rows above
    "Next(wait)", "IdempotentOptions::deadline", "IdempotentOptions::retention",
    "IdempotentOptions::wait", "Execute(wait)", "Driver::Execute(wait)", "Options::retention",
    // In tests/manual/kit_test.cc
    "Fence(idle)", "Driver::Fence(idle)",
    // Only passed on to CallOptions::timeout, which has a row above
    "BackupOptions::timeout",
    // Only passed on to Observer::Next and Coordinator::ListHolders
    "GroupObserver::Next(wait)", "WorkGroup::Describe(timeout)",
    // In tests/groups
    "WorkOptions::drain_timeout", "WorkOptions::join_delay", "WorkOptions::restart_delay",
    "WorkOptions::tie_delay", "Partition::AwaitStop(timeout)",
    // In campaigning_test.cc and elector_test.cc
    "CampaignOptions::drain_timeout", "CampaignOptions::restart_delay",
    "ElectorOptions::drain_timeout", "ElectorOptions::restart_delay", "Elector::StepDown(stay_out)",
    "Leadership::AwaitStop(timeout)", "ElectorOptions::ttl",
    // In tests/client/jobs
    "DailyAt(time_of_day)", "Every(offset)", "Every(period)", "JobOptions::clock_skew_max",
    "JobOptions::late_limit", "JobOptions::retention", "JobOptions::retry_delay",
    "JobOptions::run_limit", "JobRun::AwaitStop(timeout)",
    // In hold_limit_test.cc, here and in tests/groups
    "LockOptions::hold_limit", "AcquireOptions::hold_limit", "AcquireAllOptions::hold_limit",
    "CampaignOptions::hold_limit", "ElectorOptions::hold_limit", "WorkOptions::hold_limit",
    "LockGuard::Extend(at_least)",
    // Only passed on to the same function as LockGuard::Extend's
    "LockSetGuard::Extend(at_least)", "StdLockable::Extend(at_least)",
    "Leadership::Extend(at_least)", "Elector::Extend(at_least)", "Partition::Extend(at_least)",
    // Only passed on to the same function as LockGuard::Reserve's
    "LockSetGuard::Reserve(lasts)", "LockSetGuard::Reserve(timeout)", "Reserve(lasts)",
    "Reserve(timeout)",
    // Only passed on as the option `wait`
    "Mutex::TryLockFor(wait)", "SharedMutex::TryLockFor(wait)",
    "SharedMutex::TryLockSharedFor(wait)", "Semaphore::TryAcquireFor(wait)",
    // In kept_locks_test.cc
    "KeptLocksOptions::keep",
    // In tracing/slow_calls_test.cc
    "CoordinatorOptions::slow_call",
    // In session/grace_test.cc
    "SessionOptions::grace",
    // Only passed on to Election::Describe
    "Election::Leader(timeout)",
    // Only sent on to gRPC clients, as a hint
    "IdempotentOptions::retry_after",
    // In tests/transport/streams/durations_test.cc, because they need sockets
    "ConnectOptions::spin", "TransportOptions::connect_timeout", "TransportOptions::first_retry",
    "TransportOptions::hello_timeout", "TransportOptions::last_retry",
    "TransportOptions::silence_timeout", "TransportOptions::spin",
    "TransportOptions::stall_timeout",
    // In tests/open, for the same reason
    "CheckReadiness(timeout)", "Replica::CheckReadiness(timeout)", "Replica::readiness(timeout)",
    "Replica::Shutdown(limit)",
    // In the tests of the contract suites, in tests/storage, tests/testing and
    // tests/transport/contract
    "StorageContractOptions::timeout", "TransportContractOptions::quiet_time",
    "TransportContractOptions::timeout", "BackendContractOptions::timeout",
    // Only passed on to Abseil
    "DurationArg::operator/(dividend)", "DurationArg::operator/(divisor)",
    // Building blocks that the rows above use, and output fields
    "DurationArg::DurationArg(duration)", "Instant::operator+(d)", "StoredOutcome::expires_in",
    "CallEnd::in_client", "CallEnd::on_the_way", "CallEnd::in_queue"};

TEST(DurationListTest, EveryDurationInThePublicHeadersIsListedInTheEdgeValueTests) {
  std::set<std::string> rows(std::begin(kElsewhere), std::end(kElsewhere));
  for (const Row& row : kRows) rows.insert(row.name);
  for (const KitRow& row : kKitRows) {
    for (const absl::string_view name : absl::StrSplit(row.names, ' ')) rows.emplace(name);
  }
  for (const std::string& name : PublicDurations(TENURE_SOURCE_DIR "/include/tenure")) {
    EXPECT_EQ(rows.erase(name), 1u)
        << name << " needs a row here, and a comment on its edge values";
  }
  EXPECT_THAT(rows, ::testing::IsEmpty()) << "these rows name durations that no public header has";
}

}  // namespace
}  // namespace tenure::durations_test
