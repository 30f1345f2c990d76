// The contract suite finds planted faults, and survives them.
#include "tests/transport/contract/planted.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <future>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tenure/testing/transport_contract.h"
#include "tests/support/patience.h"
#include "tests/transport/contract/in_process_side.h"

namespace tenure::for_testing {
namespace {

using ::testing::HasSubstr;

struct PlantedCase {
  Fault fault;
  const char* rule;
  const char* message;
};

// The floods of these tests are shorter than the in-process queues. So kNone has queues that hold a
// whole flood.
constexpr std::size_t kShortFlood = 256;
constexpr PlantedCase kPlantedCases[] = {
    {Fault::kWrongCodeOfStart, "address", "Start at an address in use returned INTERNAL"},
    {Fault::kCorruptsLargeEntries, "delivery", "of 3 MiB arrived with other contents"},
    {Fault::kForgetsAField, "delivery", "AppendRequest arrived with other contents"},
    {Fault::kWrongIncarnation, "sender", "named the sender a/0000000089abcdef"},
    {Fault::kIgnoresNames, "receiver", "a member with another name received"},
    {Fault::kIgnoresEarlierAddresses, "receiver", "did not arrive at the peer's earlier address"},
    {Fault::kDropsAnswersToUnlisted, "answers", "did not reach an unlisted peer"},
    {Fault::kIgnoresMoves, "reconnect", "not reached at its new address"},
    {Fault::kCallsOffLoop, "sink-thread", "OnPeer was called off the Loop"},
    {Fault::kCallsInsideCloseClient, "sink-thread", "called from inside CloseClient"},
    {Fault::kCallsAfterStop, "stop", "called after Stop had returned"},
    {Fault::kStopHangs, "stop", "Stop did not return"},
    {Fault::kReversesRequests, "requests", "request 1 of"},
    {Fault::kReversesReplies, "replies", "reply 1 of"},
    {Fault::kForgetsWhyBusy, "replies", "reply 8 of"},
    {Fault::kReusesIds, "connection-ids", "for connection 2 after its OnClientClosed"},
    {Fault::kHidesClientClosed, "client-closed", "OnClientClosed was not called"},
    {Fault::kLinkHidesConnected, "link-connected", "OnConnected was not called"},
    {Fault::kLinkClosesWithFailedPrecondition, "link-closed", "got the status FAILED_PRECONDITION"},
    {Fault::kLinkClosesInsideSend, "link-thread", "OnClosed was called from inside Link::Send"},
    {Fault::kLinkCallsInDestructor, "link-destroy", "called after the Link's destruction"},
    {Fault::kSendBlocks, "never-blocks", "Send to an absent peer did not return"},
    {Fault::kSendToClientBlocks, "never-blocks", "SendToClient for a stuck client did not return"},
    {Fault::kNone, "peer-queue", "all 256 messages for a stuck peer were kept"},
    {Fault::kNone, "client-queue", "all 256 messages for a stuck client were kept"},
    {Fault::kDropsForSlowClients, "client-queue", "its connection was not closed"},
    {Fault::kCallsOffLoop, "cluster", "members cannot run while"},
    {Fault::kDropsRealAppendResponses, "cluster", "three members elected no leader"},
};

// Checks one rule. Then unblocks the transports, and waits until the suite has released them.
absl::Status CheckPlanted(const PlantedCase& planted, absl::Duration timeout) {
  std::promise<void> unblock;
  const auto released = std::make_shared<std::promise<void>>();
  absl::Status status;
  {
    const std::shared_ptr<Plant> plant(new Plant{planted.fault, unblock.get_future().share()},
                                       [released](Plant* last) {
                                         delete last;
                                         released->set_value();
                                       });
    const auto new_client_side = [plant] {
      ClientSide side = InProcessSide(plant->network);
      side.links = [plant, real = side.links](const std::string& address, LinkSink* sink) {
        return std::make_unique<PlantedLink>(plant->fault, real, address, sink);
      };
      return side;
    };
    status = CheckTransportRule(
                 {.new_transport = [plant] { return std::make_unique<PlantedTransport>(plant); },
                  .new_client_side = new_client_side,
                  .timeout = timeout,
                  .quiet_time = timeout / 50,
                  .flood_messages = kShortFlood},
                 planted.rule)
                 .status;
  }
  unblock.set_value();
  released->get_future().wait();
  return status;
}

// The shortest timeout with which the transport keeps `rule` if no fault is planted. So a failure
// with that timeout is due to the fault.
absl::Duration SufficientTimeout(const char* rule) {
  absl::Duration timeout = absl::Milliseconds(100);
  if (absl::EndsWith(rule, "-queue")) return timeout;  // the short flood always breaks these
  while (timeout < kPatience && !CheckPlanted({Fault::kNone, rule}, timeout).ok()) timeout *= 4;
  return timeout;
}

// A busy machine may miss a short timeout in an earlier step. The test then tries longer ones.
TEST(TransportContractSuite, PlantedFaultBreaksItsRule) {
  std::map<std::string, absl::Duration> timeouts;
  for (const PlantedCase& planted : kPlantedCases) {
    if (!timeouts.contains(planted.rule)) timeouts[planted.rule] = SufficientTimeout(planted.rule);
    absl::Status status;
    for (absl::Duration timeout = timeouts[planted.rule]; timeout < kPatience; timeout *= 4) {
      status = CheckPlanted(planted, timeout);
      if (absl::StrContains(status.message(), planted.message)) break;
    }
    EXPECT_THAT(Summary({{planted.rule, status}}).ToString(), HasSubstr(planted.message))
        << planted.rule;
  }
}

TEST(TransportContractSuite, EachRuleHasAPlantedFaultAndStandsInAHeader) {
  std::set<std::string> planted;
  for (const PlantedCase& each : kPlantedCases) planted.insert(each.rule);
  EXPECT_THAT(TransportRules(), ::testing::UnorderedElementsAreArray(planted));
  std::string headers;
  for (const char* const name : {"transport.h", "link.h"}) {
    std::ifstream file(absl::StrCat(TENURE_SOURCE_DIR "/include/tenure/", name));
    headers.append(std::istreambuf_iterator<char>(file), {});
  }
  for (const std::string& rule : TransportRules())
    EXPECT_TRUE(absl::StrContains(headers, absl::StrCat("// [", rule, "] "))) << rule;
}

TEST(TransportContractSuite, UnknownRuleOrMissingFactoryIsInvalid) {
  EXPECT_THAT(CheckTransportRule({}, "speed").status.ToString(),
              HasSubstr("INVALID_ARGUMENT: no such rule; use address, delivery"));
  EXPECT_THAT(CheckTransportRule({}, "stop").status.ToString(),
              HasSubstr("INVALID_ARGUMENT: set TransportContractOptions::new_transport"));
}

TEST(TransportContractSuite, TooShortTimesAndInfiniteQuietTimeAreRefusedButInfiniteTimeoutWorks) {
  const std::shared_ptr<InProcessNetwork> network = NewInProcessNetwork();
  const auto check = [&](absl::Duration timeout, absl::Duration quiet_time) {
    return CheckTransportRule({.new_transport = [network] { return network->NewTransport(); },
                               .timeout = timeout,
                               .quiet_time = quiet_time},
                              "delivery")
        .status;
  };
  const absl::Duration infinite = absl::InfiniteDuration();
  for (const absl::Duration time : {-infinite, absl::ZeroDuration(), absl::Nanoseconds(1)}) {
    EXPECT_TRUE(absl::IsInvalidArgument(check(time, absl::Milliseconds(1)))) << time;
    EXPECT_TRUE(absl::IsInvalidArgument(check(infinite, time))) << time;
  }
  EXPECT_TRUE(absl::IsInvalidArgument(check(infinite, infinite)));
  EXPECT_EQ(check(infinite, absl::Milliseconds(1)), absl::OkStatus());
}

TEST(TransportContractSuite, FactoryThatReturnsNullOrThrowsFailsWithoutACrash) {
  const TransportContractOptions null = {.new_transport = [] { return nullptr; },
                                         .new_client_side = [] { return ClientSide(); }};
  for (const RuleResult& result : CheckTransport(null))
    EXPECT_THAT(result.status.ToString(), HasSubstr("null")) << result.rule;
  const auto throws = []() -> std::unique_ptr<Transport> { throw std::runtime_error("no socket"); };
  EXPECT_THAT(CheckTransportRule({.new_transport = throws}, "delivery").status.ToString(),
              HasSubstr("threw an exception: no socket"));
}

}  // namespace
}  // namespace tenure::for_testing
