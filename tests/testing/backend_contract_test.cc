// The contract holds for Tenure's own backends, and each fault breaks its rule.
#include "tenure/testing/backend_contract.h"

#include <functional>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/testing/world.h"
#include "tests/support/matchers.h"
#include "tests/support/status.h"

namespace tenure::for_testing {
namespace {

// Changes each command on its way to a sound backend.
class Faulty final : public Backend {
 public:
  Faulty(std::shared_ptr<Backend> sound, std::function<void(Command&)> spoil,
         BackendFeatures stated)
      : sound_(std::move(sound)), spoil_(std::move(spoil)), stated_(stated) {}

  void Call(Command command, CallOptions options, Done done) override {
    spoil_(command);
    sound_->Call(std::move(command), std::move(options), std::move(done));
  }
  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) override {
    sound_->Listen(session, after, std::move(sink));
  }
  void Unlisten(SessionId session) override { sound_->Unlisten(session); }
  Loop& loop() override { return sound_->loop(); }
  void Shutdown() override { sound_->Shutdown(); }
  BackendFeatures features() const override { return stated_; }

 private:
  const std::shared_ptr<Backend> sound_;
  const std::function<void(Command&)> spoil_;
  const BackendFeatures stated_;
};

template <typename Spoiled>
absl::Status CheckWith(void (*spoil)(Spoiled&), BackendFeatures stated = {}) {
  World world(1);
  const auto member =
      world.AddNode("n1").StartMember({.id = "n1", .cluster = "n1=n1:1", .assert_new = true});
  VirtualNode& clients = world.AddNode("clients");
  const auto connect = [&] {
    return std::make_shared<Faulty>(
        clients.Open("tenure://n1:1")->backend(),
        [spoil](Command& command) {
          if (auto* const operation = std::get_if<Spoiled>(&command.operation)) spoil(*operation);
        },
        stated);
  };
  return Summary(CheckBackend({.connect = connect}));
}

TEST(BackendContract, HoldsForACluster) {
  EXPECT_OK(CheckWith<AcquireLock>([](AcquireLock&) {}));
}

TEST(BackendContract, NamesTheBrokenRule) {
  const auto breaks = [](const char* rule) {
    return FailsWith(absl::StatusCode::kFailedPrecondition, absl::StrCat("  ", rule, ": "));
  };
  EXPECT_THAT(CheckWith<AcquireLock>([](AcquireLock& one) {
                if (one.mode == LockMode::kExclusive) one.mode = LockMode::kShared;
              }),
              breaks("B1"));
  EXPECT_THAT(CheckWith<CancelWait>([](CancelWait& one) { one.acquire += 100; }), breaks("B4"));
  EXPECT_THAT(CheckWith<AcquireLock>([](AcquireLock& one) {
                if (one.wait_ns > 0) one.wait_ns = kWaitForever;
              }),
              breaks("B4"));
  EXPECT_THAT(CheckWith<RenewSession>([](RenewSession& one) { one.attempt = 0; }), breaks("B8"));
  EXPECT_THAT(CheckWith<Proclaim>([](Proclaim& one) { one.value = "a"; }), breaks("B9"));
  EXPECT_THAT(CheckWith<Proclaim>([](Proclaim&) {}, {.members = false}), breaks("B10"));
}

TEST(BackendContract, RefusesATimeoutOfZeroOrLess) {
  for (const absl::Duration timeout : {absl::ZeroDuration(), -absl::InfiniteDuration()}) {
    EXPECT_THAT(Summary(CheckBackend({.connect = [] { return nullptr; }, .timeout = timeout})),
                FailsWith(absl::StatusCode::kFailedPrecondition, "a timeout above 0"));
  }
}

}  // namespace
}  // namespace tenure::for_testing
