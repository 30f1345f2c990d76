// Each of Tenure's transports passes the contract suite.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tenure/testing/transport_contract.h"
#include "tenure/testing/world.h"
#include "testing/virtual_link.h"
#include "tests/support/patience.h"
#include "tests/transport/contract/in_process_side.h"

#ifdef TENURE_WITH_GRPC
#include "tenure/grpc/transport.h"
#include "transport/grpc/grpc_loop.h"
#endif
#ifdef TENURE_WITH_HTTP2
#include "tenure/http2/transport.h"
#include "transport/http2/epoll_loop.h"
#endif
#if defined(TENURE_WITH_GRPC) || defined(TENURE_WITH_HTTP2)
#include "transport/streams/client_link.h"
#endif

namespace tenure::for_testing {
namespace {

void ExpectContract(TransportContractOptions options,
                    const std::vector<std::string>& unchecked = {}) {
  options.timeout = kPatience;
  const std::vector<RuleResult> results = CheckTransport(options);
  EXPECT_EQ(Summary(results), absl::OkStatus());
  std::vector<std::string> labels;
  std::vector<std::string> skipped;
  for (const RuleResult& result : results) {
    labels.push_back(result.rule);
    if (absl::IsUnimplemented(result.status)) skipped.push_back(result.rule);
  }
  EXPECT_EQ(labels, TransportRules());
  EXPECT_EQ(skipped, unchecked);
}

TEST(TransportContract, InProcessTransportKeepsAllRules) {
  const std::shared_ptr<InProcessNetwork> network = NewInProcessNetwork();
  ExpectContract({.new_transport = [network] { return network->NewTransport(); },
                  .new_client_side = [network] { return InProcessSide(network); }});
}

TEST(TransportContract, WithoutClientSideOnlyRulesForClientsAreSkipped) {
  const std::shared_ptr<InProcessNetwork> network = NewInProcessNetwork();
  ExpectContract({.new_transport = [network] { return network->NewTransport(); }},
                 {"requests", "replies", "connection-ids", "client-closed", "link-connected",
                  "link-closed", "link-thread", "link-destroy", "client-queue"});
}

TEST(TransportContract, LossyVirtualTransportKeepsAllRulesThatNeedNoStuckLoop) {
  World world(1);
  world.network().SetDefaults({.loss = 0.2, .duplication = 0.2, .reordering = 0.2});
  int count = 0;
  const auto new_node = [&]() -> VirtualNode& { return world.AddNode(absl::StrCat("n", ++count)); };
  const auto new_client_side = [&] {
    VirtualNode& node = new_node();
    return ClientSide{std::shared_ptr<Loop>(&node.loop(), [](Loop* /*owned by the world*/) {}),
                      VirtualLinks(world, node)};
  };
  ExpectContract({.new_transport = [&] { return new_node().NewTransport(); },
                  .new_client_side = new_client_side,
                  .new_address = [&] { return absl::StrCat("host:", ++count); }},
                 {"never-blocks", "peer-queue", "client-queue"});
}

#ifdef TENURE_WITH_GRPC
ClientSide GrpcSide() {
  const auto loop = std::make_shared<net::GrpcLoop>();
  return {loop, net::StreamLinkFactory(loop.get())};
}

TEST(TransportContract, GrpcTransportKeepsAllRules) {
  ExpectContract(
      {.new_transport = [] { return grpc::NewTransport(); }, .new_client_side = GrpcSide});
}
#endif

#ifdef TENURE_WITH_HTTP2
ClientSide Http2Side() {
  const auto loop = std::make_shared<net::EpollLoop>();
  return {loop, net::StreamLinkFactory(loop.get())};
}

TEST(TransportContract, Http2TransportKeepsAllRules) {
  ExpectContract(
      {.new_transport = [] { return http2::NewTransport(); }, .new_client_side = Http2Side});
}
#endif

#if defined(TENURE_WITH_GRPC) && defined(TENURE_WITH_HTTP2)
TEST(TransportContract, GrpcTransportKeepsAllRulesWithHttp2Clients) {
  ExpectContract(
      {.new_transport = [] { return grpc::NewTransport(); }, .new_client_side = Http2Side});
}

TEST(TransportContract, Http2TransportKeepsAllRulesWithGrpcClients) {
  ExpectContract(
      {.new_transport = [] { return http2::NewTransport(); }, .new_client_side = GrpcSide});
}
#endif

}  // namespace
}  // namespace tenure::for_testing
