// Two coordinators on a fake API server.
#ifndef TENURE_TESTS_K8S_SIM_K8S_BACKEND_H_
#define TENURE_TESTS_K8S_SIM_K8S_BACKEND_H_

#include "gtest/gtest.h"
#include "tests/k8s_sim/fake_server.h"

namespace tenure::k8s {

class K8sBackend : public ::testing::Test {
 protected:
  // The result arrives later.
  std::shared_ptr<absl::StatusOr<Leadership>> Campaign(const Coordinator& client,
                                                       CampaignOptions options = {}) {
    candidates_.push_back(client);
    const auto result = std::make_shared<absl::StatusOr<Leadership>>();
    client.election("e").Campaign(std::move(options),
                                  [result](auto won) { *result = std::move(won); });
    world_.RunFor(absl::Milliseconds(100));
    return result;
  }
  // "a put", ... since the last call.
  std::vector<std::string> TakeRequests(const std::string& client = "") {
    std::vector<std::string> requests;
    for (const Sent& sent : std::exchange(server_.log, {})) {
      if (client.empty() || sent.client == client)
        requests.push_back(sent.client + " " + sent.verb);
    }
    return requests;
  }
  void Let(const std::string& client, const std::string& verb, Fate fate) {
    server_.script = [=](const Sent& sent) {
      return sent.client == client && (verb.empty() || sent.verb == verb) ? fate : Fate();
    };
  }
  Coordinator Connect(const char* name) { return server_.Connect(world_.AddNode(name)); }

  static constexpr absl::StatusCode kDenied = absl::StatusCode::kPermissionDenied;
  static constexpr Fate kLost{.there = absl::InfiniteDuration()};
  for_testing::World world_{1};
  FakeServer server_{world_};
  Coordinator a_ = Connect("a"), b_ = Connect("b");
  std::vector<Coordinator> candidates_;
};

}  // namespace tenure::k8s

#endif  // TENURE_TESTS_K8S_SIM_K8S_BACKEND_H_
