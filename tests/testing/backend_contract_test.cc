// The contract holds for Tenure's own backends, and each fault breaks its rule.
#include "tenure/testing/backend_contract.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/testing/world.h"
#include "tests/support/matchers.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/testing/flawed_backend.h"

namespace tenure::for_testing {
namespace {

// Changes each command of a type.
template <typename Asked>
BackendFlaw Sends(void (*spoil)(Asked&)) {
  return {.command = [spoil](Operation& operation) {
    if (auto* const asked = std::get_if<Asked>(&operation)) spoil(*asked);
  }};
}

// Changes the replies to `Asked` that have a `Result`. A refusal has std::monostate.
template <typename Asked, typename Result>
BackendFlaw Spoils(const std::function<void(Reply&)>& spoil) {
  return {.reply = [spoil](const Operation& asked, Reply& reply) {
    if (std::holds_alternative<Asked>(asked) && std::holds_alternative<Result>(reply.result))
      spoil(reply);
  }};
}

template <typename Asked, typename Result>
BackendFlaw Answers(const ReplyResult& instead) {
  return Spoils<Asked, Result>(
      [instead](Reply& reply) { reply = {.revision = reply.revision, .result = instead}; });
}

// Answers a command without running it.
template <typename Asked>
BackendFlaw Feigns(const ReplyResult& result) {
  BackendFlaw flaw = Answers<Asked, LockDescription>(result);
  flaw.command = [](Operation& operation) {
    if (std::holds_alternative<Asked>(operation)) operation = GetLock{"nothing"};
  };
  return flaw;
}

void GrantsTokenOne(SessionEvent& event) {
  if (auto* const granted = std::get_if<LockGrantedEvent>(&event.body)) granted->token = 1;
}

struct BackendCase {
  const char* rule;
  const char* message;
  BackendFlaw flaw;
};

std::vector<BackendCase> BackendCases() {
  const auto lowers_revision = [](Reply& reply) { reply.revision = 0; };
  const auto prefers_latest = [priority = 0U](Operation& operation) mutable {
    if (auto* const campaign = std::get_if<Campaign>(&operation))
      campaign->priority = ++priority % kPriorityMax;
  };
  return {
      {"B1", "lock: another client's try", Answers<AcquireLock, LockHeld>(LockGranted{1})},
      {"B1", "election: another client's try", Answers<Campaign, LockHeld>(LockGranted{1})},
      {"B2", "election: a token does not rise", Answers<Campaign, LockGranted>(LockGranted{0})},
      {"B2", "not below 2^53", Answers<AcquireLock, LockGranted>(LockGranted{Revision{1} << 53})},
      {"B3", "election: the first wait", Answers<Campaign, LockQueued>(LockGranted{1})},
      {"B3", "the waiter's token", {.event = GrantsTokenOne}},
      {"B3", "a cancel after the grant", Answers<CancelWait, LockGranted>(WaitCancelled{})},
      {"B3", "the other waiter", Answers<CancelWait, WaitCancelled>(LockGranted{1})},
      {"B4", "that request", Feigns<CancelWait>(WaitCancelled{})},
      {"B4", "the end of that wait",
       Sends<AcquireLock>([](auto& one) { one.wait_ns = one.wait_ns > 0 ? kWaitForever : 0; })},
      {"B5", "lock: an earlier token", Answers<ReleaseLock, std::monostate>(LockReleased{})},
      {"B5", "election: an earlier token", Answers<Resign, std::monostate>(LockReleased{})},
      {"B5", "an earlier term's Proclaim", Answers<Proclaim, std::monostate>(Proclaimed{})},
      {"B6", "TryLock after Close", Feigns<CloseSession>(SessionClosed{})},
      {"B7", "before the TTL was over", Feigns<RenewSession>(SessionRenewed{1, 2'000'000'000})},
      {"B7", "before the TTL was over", Spoils<OpenSession, SessionOpened>([](Reply& reply) {
         std::get<SessionOpened>(reply.result).ttl_ns *= 2;
       })},
      {"B7", "the token after an expiry", {.event = GrantsTokenOne}},
      {"B8", "a holder that renews", Sends<RenewSession>([](auto& one) { one.attempt = 0; })},
      {"B9", "the last write", Feigns<Proclaim>(Proclaimed{})},
      {"B10", "ListQuotas contradicts", {.stated = {.members = false}}},
      {"B10", "CheckReady", Answers<GetStatus, ClusterStatus>(ClusterStatus{})},
      {"B11", "election: the grant to the first", {.command = prefers_latest}},
      {"B12", "a wait at the shutdown", {.shuts_down = false}},
      {"B13", "a new revision", {.event = [](SessionEvent& event) { event.revision = 1; }}},
      {"B13", "a change's revision", Spoils<Observe, Observed>([](Reply& reply) {
         for (Change& change : std::get<Observed>(reply.result).changes) change.revision = 1;
       })},
      {"B13", "Observing is below", Spoils<Observe, Observing>(lowers_revision)},
      {"B13", "Observed does not rise", Spoils<Observe, Observed>(lowers_revision)},
      {"B14", "gets LockGranted", Sends<AcquireLock>([](auto& one) { one.total *= 2; })},
      {"B14", "the grant to", Sends<Campaign>([](auto& one) { one.priority = 0; })},
      {"B14", "the token or the value", Sends<AcquireLock>([](auto& one) { one.value = ""; })},
      {"B14", "whether it is held", Answers<GetLock, LockDescription>(LockDescription{})},
  };
}

std::vector<RuleResult> CheckCluster(const BackendFlaw& flaw, std::uint64_t seed = 1) {
  World world(seed);
  const auto member =
      world.AddNode("n1").StartMember({.id = "n1", .cluster = "n1=n1:1", .assert_new = true});
  VirtualNode& clients = world.AddNode("clients");
  const auto connect = [&] {
    return std::make_shared<FlawedBackend>(clients.Open("tenure://n1:1")->backend(), flaw);
  };
  return CheckBackend({.connect = connect, .timeout = absl::Seconds(5), .seed = seed});
}

TEST(BackendContract, HoldsForACluster) {
  for (const std::uint64_t seed : {1U, 2U, 3U}) {
    for (const RuleResult& result : CheckCluster({}, seed)) EXPECT_OK(result.status) << result.rule;
  }
}

TEST(BackendContract, HoldsInMemory) {
  World world(1);
  const absl::StatusOr<Coordinator> memory = world.AddNode("n1").Open("memory:");
  ASSERT_OK(memory);
  EXPECT_OK(
      Summary(CheckBackend({.connect = [&] { return memory->backend(); }, .timeout = kPatience})));
}

TEST(BackendContract, EachFlawBreaksItsRule) {
  for (const auto& [rule, message, flaw] : BackendCases()) {
    const std::vector<RuleResult> results = CheckCluster(flaw);
    const auto result = std::ranges::find(results, rule, &RuleResult::rule);
    ASSERT_NE(result, results.end()) << rule;
    EXPECT_THAT(result->status, FailsWith(absl::StatusCode::kFailedPrecondition, message)) << rule;
  }
}

TEST(BackendContract, EachRuleHasAFlaw) {
  std::set<std::string> rules, planted;
  for (const RuleResult& result : CheckBackend({})) rules.insert(result.rule);
  for (const BackendCase& each : BackendCases()) planted.insert(each.rule);
  EXPECT_EQ(planted, rules);
}

TEST(BackendContract, RefusesATimeoutOfZeroOrLess) {
  for (const absl::Duration timeout : {absl::ZeroDuration(), -absl::InfiniteDuration()}) {
    EXPECT_THAT(Summary(CheckBackend({.connect = [] { return nullptr; }, .timeout = timeout})),
                FailsWith(absl::StatusCode::kFailedPrecondition, "a timeout above 0"));
  }
}

}  // namespace
}  // namespace tenure::for_testing
