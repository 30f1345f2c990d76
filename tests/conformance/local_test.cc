#include <memory>
#include <utility>

#include "backends/local_backend.h"
#include "conformance/conformance.h"
#include "tenure/mutex.h"

namespace tenure::conformance {
namespace {

class LocalFixture final : public BackendFixture {
 public:
  Coordinator Connect(CoordinatorOptions options) override {
    return Coordinator(backend_, std::move(options));
  }

 private:
  const std::shared_ptr<Backend> backend_ = backends::LocalBackend::New();
};

std::unique_ptr<BackendFixture> NewLocal(Elections) { return std::make_unique<LocalFixture>(); }

const auto kBackends = ::testing::Values(BackendCase{
    "local",
    &NewLocal,
    // Whose machine is gone is gone, too.
    {Capability::kLeaderKill, Capability::kLeaderCut, Capability::kOutage, Capability::kRestart}});

INSTANTIATE_TEST_SUITE_P(Local, Conformance, kBackends, BackendCase::Name);
INSTANTIATE_TEST_SUITE_P(Local, SteadyConformance, kBackends, BackendCase::Name);

// A caller's thread may deliver events. Then what they defer waits for no turn of the loop.
TEST(LocalBackend, WhatAnEventDefersIsDoneWithItsDelivery) {
  const std::shared_ptr<Backend> backend = backends::LocalBackend::New();
  Coordinator one(backend);
  Coordinator two(backend);
  absl::StatusOr<LockGuard> held = one.mutex("a").Lock();
  ASSERT_TRUE(held.ok()) << held.status();
  bool deferred = false;
  two.mutex("a").Lock({}, [&](const absl::StatusOr<LockGuard>& guard) {
    EXPECT_TRUE(guard.ok()) << guard.status();
    backend->loop().Defer([&deferred] { deferred = true; });
    EXPECT_FALSE(deferred);
  });
  ASSERT_TRUE(held->Unlock().ok());
  EXPECT_TRUE(deferred);
}

}  // namespace
}  // namespace tenure::conformance
