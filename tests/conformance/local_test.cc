#include <future>
#include <memory>
#include <utility>

#include "backends/local/local_backend.h"
#include "conformance/conformance.h"
#include "tenure/mutex.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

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

const BackendCase kLocal = {
    "local",
    &NewLocal,
    // The capabilities that this backend lacks. Its state machine runs inside the clients' process,
    // so it cannot fail without them.
    {Capability::kLeaderKill, Capability::kLeaderCut, Capability::kOutage, Capability::kRestart}};

INSTANTIATE_CONFORMANCE(Local, kLocal);

// A caller's thread may deliver events. Work that an event's callback defers then runs right after
// the delivery, without waiting for a turn of the Loop.
TEST(LocalBackend, WorkDeferredByAnEventRunsRightAfterItsDelivery) {
  const std::shared_ptr<Backend> backend = backends::LocalBackend::New();
  Coordinator one(backend);
  Coordinator two(backend);
  absl::StatusOr<LockGuard> held = one.mutex("a").Lock();
  ASSERT_OK(held);
  bool deferred = false;
  two.mutex("a").Lock({}, [&](const absl::StatusOr<LockGuard>& guard) {
    EXPECT_OK(guard);
    backend->loop().Defer([&deferred] { deferred = true; });
    EXPECT_FALSE(deferred);
  });
  ASSERT_OK(held->Unlock(kPatience));
  EXPECT_TRUE(deferred);
}

TEST(LocalBackend, StatusReportsTheLibraryProtocolAndDataFormatVersions) {
  const std::shared_ptr<Backend> backend = backends::LocalBackend::New();
  std::promise<absl::StatusOr<Reply>> answer;
  backend->Call({.operation = GetStatus{}}, {},
                [&answer](absl::StatusOr<Reply> reply) { answer.set_value(std::move(reply)); });
  const absl::StatusOr<Reply> reply = answer.get_future().get();
  ASSERT_OK(reply);
  const auto& status = std::get<ClusterStatus>(reply->result);
  EXPECT_EQ(status.version, TENURE_VERSION_STRING);
  EXPECT_EQ(status.wire_protocol, kWireProtocolVersion);
  EXPECT_EQ(status.data_format, kDataFormatVersion);
}

}  // namespace
}  // namespace tenure::conformance
