// Options as the documentation passes them, and names as programs choose them.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string_view>

#include "tenure/elector.h"
#include "tenure/grpc/connect.h"
#include "tenure/grpc/transport.h"
#include "tenure/http2/connect.h"
#include "tenure/http2/transport.h"
#include "tenure/tenure.h"

void Use(tenure::Coordinator& coordinator) {
  auto guard = coordinator.mutex("a").Lock({.wait = absl::Seconds(5)});
  auto shared = coordinator.shared_mutex("a").LockShared({.wait = absl::Seconds(5)});
  auto permits = coordinator.semaphore("s", 3).Acquire({.permits = 2});
  auto session = coordinator.OpenSession({.ttl = absl::Seconds(5)});
  auto leadership = coordinator.election("e").Campaign({.value = "x"});
  auto begun = coordinator.idempotency("s").Begin("k", "", {.wait = absl::Seconds(5)});
}
void UseStandardTypes(tenure::Coordinator& coordinator, std::string_view name) {
  using std::chrono_literals::operator""s;
  auto guard = coordinator.mutex(name).Lock({.wait = 5s});
  auto unlocked = guard->Unlock(5s);
  auto both = coordinator.AcquireAll({{.name = "a"}, {.name = "b"}}, {.hold_limit = 5s});
  auto limited = coordinator.SetQuota({.of_names = true, .locks = 1});
  auto opened = tenure::Open("memory:", {.session = {.ttl = 3s}});
  auto member = tenure::StartMember({.id = "n1", .ttl_max = 30s});
  const tenure::Elector elector(coordinator, name, {.ttl = 5s});
}
auto Start() { return tenure::StartMember({.id = "n1", .cluster = "n1=127.0.0.1:7400"}); }
auto Open() { return tenure::Open("memory:", {.session = {.ttl = absl::Seconds(3)}}); }
auto Connect() { return tenure::grpc::Connect({"a:7400"}, {.spin = absl::ZeroDuration()}); }
auto Transport() { return tenure::grpc::NewTransport({.spin = absl::ZeroDuration()}); }
auto ConnectHttp2() { return tenure::http2::Connect({"a:7400"}, {.spin = absl::ZeroDuration()}); }
auto TransportHttp2() { return tenure::http2::NewTransport({.spin = absl::ZeroDuration()}); }

// A program that is `using namespace tenure` keeps its own names and those of GoogleTest.
using namespace tenure;
std::unique_ptr<Member> member;
Coordinator client;
class ServiceTest : public testing::Test {};
