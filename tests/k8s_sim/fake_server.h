// The part of Kubernetes' API server that serves Leases, on virtual time.
// tests/platform/leases_test.cc runs on a real one.
#ifndef TENURE_TESTS_K8S_SIM_FAKE_SERVER_H_
#define TENURE_TESTS_K8S_SIM_FAKE_SERVER_H_

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "backends/k8s/http.h"
#include "tenure/coordinator.h"
#include "tenure/testing/world.h"

namespace tenure::k8s {

using Json = nlohmann::json;

struct Sent {
  std::string client;
  std::string verb;  // "get", "put" or "watch"
  std::string name;
  std::string body;
};

// What becomes of a request. An infinite delay loses it, or its answer.
struct Fate {
  absl::Duration there = absl::Milliseconds(2);
  absl::Duration back = absl::Milliseconds(2);  // for a watch, also of each event
  int refusal = 0;                              // an HTTP code instead of an effect
  absl::Duration retry_after = absl::ZeroDuration();
  const char* body = R"({"message": "refused"})";
};

class FakeServer {
 public:
  explicit FakeServer(for_testing::World& world) : world_(world) {}

  std::unique_ptr<Http> HttpOf(for_testing::VirtualNode& node);
  Coordinator Connect(for_testing::VirtualNode& node, absl::Duration ttl = absl::Seconds(6),
                      absl::Duration wall_clock_error = absl::ZeroDuration());
  absl::Time WallClock() const { return absl::FromUnixSeconds(1'900'000'000) + world_.now(); }

  // At once. Null if there is no such Lease.
  Json Get(const std::string& name) const;
  HttpResponse Put(const std::string& name, Json lease);
  void Delete(const std::string& name);
  // Each watch that is open now delivers nothing more, or ends with a 410.
  void SilenceWatches() { watches_.clear(); }
  void ExpireWatches();
  // A client's present connections carry nothing more. New ones work.
  void DropConnections(const std::string& client);
  // etcd goes back to the backup. The cache that serves the watches stays as it is, until the
  // versions have passed it.
  void Backup() { backup_ = {leases_, version_}; }
  void Restore() { std::tie(leases_, version_) = backup_; }

  std::function<Fate(const Sent&)> script;  // null: the default fate
  std::function<void(Json& lease)> admit;   // like a webhook
  std::function<void(const Json& lease)> on_write;
  std::vector<Sent> log;

 private:
  class Client;
  struct Exchange;

  void Serve(const std::shared_ptr<Exchange>& exchange);
  void Reply(const std::shared_ptr<Exchange>& exchange, std::function<void(HttpRequest&)> deliver);
  void Tell(const std::shared_ptr<Exchange>& watch, const char* type, const Json& object);
  void TellAll(const std::string& name, const char* type, const Json& lease);

  for_testing::World& world_;
  std::map<std::string, Json> leases_;
  std::uint64_t version_ = 100;
  int uids_ = 0;
  std::pair<std::map<std::string, Json>, std::uint64_t> backup_ = {{}, 100}, cache_ = backup_;
  // By client. A request takes a dead one first, as from a pool that serves the oldest.
  std::map<std::string, int> idle_connections_, dead_connections_;
  std::list<std::shared_ptr<Exchange>> exchanges_;
  std::list<std::shared_ptr<Exchange>> watches_;
};

}  // namespace tenure::k8s

#endif  // TENURE_TESTS_K8S_SIM_FAKE_SERVER_H_
