#include "tests/etcd_sim/scene.h"

#include <cstdlib>
#include <iostream>
#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "backends/etcd/backend/etcd_backend.h"

namespace tenure::etcd {

Scene::Scene(std::uint64_t seed) : world(seed) {
  if (std::getenv("TENURE_ETCD_SIM_TRACE") != nullptr)
    etcd.trace = [this](const std::string& what) {
      std::cout << world.now() << " " << what << "\n";
    };
  etcd.on_commit = [this](const Committed& committed) {
    for (const Event& event : committed.events) {
      if (etcd.trace == nullptr) break;
      Trace(absl::StrCat("  ", committed.revision,
                         committed.by_lease ? " expire "
                         : event.deleted    ? " delete "
                                            : " put ",
                         event.kv.key));
    }
    auditor.OnCommit(committed);
  };
}

// A backend stops in the background, and must do so while the fake etcd exists.
Scene::~Scene() {
  etcd.script = nullptr;
  etcd.watches().drops = nullptr;
  world.RunFor(absl::Seconds(3));
}

Coordinator Scene::Connect(for_testing::VirtualNode& node, const ClientSetup& setup) {
  const auto seed = [this] { return 1 + world.RandomBelow(std::uint64_t{1} << 62); };
  BackendOptions backend{.prefix = keys.prefix(), .claims_per_lease = setup.claims_per_lease};
  backend.client = {.endpoints = setup.endpoints,
                    .dialer = etcd.DialerFor(node.name(), node.loop()),
                    .seed = seed()};
  backend.wall_clock = [this, error = setup.wall_clock_error] { return WallClock() + error; };
  const CoordinatorOptions options{.session = {.ttl = setup.ttl, .label = node.name()},
                                   .seed = seed()};
  // The node owns its loop.
  std::shared_ptr<Loop> loop(std::shared_ptr<void>(), &node.loop());
  return Coordinator(NewEtcdBackend(std::move(loop), std::move(backend)), options);
}

absl::Time Scene::WallClock() const {
  constexpr std::int64_t k2030 = 1'893'456'000;
  return absl::FromUnixSeconds(k2030) + world.now();
}

std::vector<std::string> Scene::KeysWith(absl::string_view part) const {
  std::vector<std::string> found;
  for (const auto& [key, kv] : etcd.store().keys()) {
    if (absl::StrContains(key, part)) found.push_back(key);
  }
  return found;
}

std::vector<std::string> Scene::Claims() const {
  std::vector<std::string> claims;
  for (const char* part : {"!h/", "!c/", "!w/", "/tenure."}) {
    for (std::string& key : KeysWith(part)) claims.push_back(std::move(key));
  }
  return claims;
}

void Scene::Trace(const std::string& what) const {
  if (etcd.trace != nullptr) etcd.trace(what);
}

}  // namespace tenure::etcd
