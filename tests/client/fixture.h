// The fixture of the client tests, on virtual time: `client_` behind the faulty network `net_`, and
// `rival_`, which reaches the same state machine without faults.
#ifndef TENURE_TESTS_CLIENT_FIXTURE_H_
#define TENURE_TESTS_CLIENT_FIXTURE_H_

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "backends/local/local_backend.h"
#include "client/faulty_backend.h"
#include "tenure/coordinator.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tenure/testing/world.h"
#include "tests/support/status.h"

namespace tenure::client_internal {

using Guard = absl::StatusOr<LockGuard>;

// Captures the value that a callback receives, and expects at most one call.
template <typename T>
class Captured {
 public:
  auto Callback() {
    return [state = state_](T value) {
      EXPECT_FALSE(state->has_value()) << "called twice";
      state->emplace(std::move(value));
    };
  }
  bool ready() const { return state_->has_value(); }
  T& operator*() { return **state_; }
  T* operator->() { return &**state_; }

 private:
  std::shared_ptr<std::optional<T>> state_ = std::make_shared<std::optional<T>>();
};

class ClientTest : public ::testing::Test {
 protected:
  ClientTest() {
    machine_ = backends::LocalBackend::New(&server_.loop());
    net_ = std::make_shared<FaultyBackend>(&node_.loop(), machine_);
    client_ = Coordinator(net_);
    rival_ = Coordinator(machine_);
  }

  Session Open(SessionOptions options = {}) { return OpenAt(client_, std::move(options)); }
  Session OpenAt(Coordinator& coordinator, SessionOptions options = {}) {
    Captured<absl::StatusOr<Session>> opened;
    coordinator.OpenSession(std::move(options), opened.Callback());
    EXPECT_TRUE(world_.RunUntil([&] { return opened.ready(); }, absl::Seconds(60)));
    EXPECT_OK(*opened);
    return opened->ok() ? **opened : Session();
  }
  template <typename Handle>  // a Session or a Coordinator
  Guard Lock(Handle& on, const std::string& name, LockOptions options = {}) {
    Captured<Guard> got;
    on.mutex(name).Lock(std::move(options), got.Callback());
    EXPECT_TRUE(world_.RunUntil([&] { return got.ready(); }, absl::Hours(1)));
    return std::move(*got);
  }
  template <typename Handle>
  bool IsFree(Handle& on, const std::string& name) {
    return Lock(on, name, {.wait = absl::ZeroDuration()}).ok();
  }
  // From now on, every command of `client_` meets `fate`. SetFate<T>() applies `fate` only to
  // commands of type T, and lets all others pass.
  void CutOff(Fate fate = Fate::kLoseRequest) {
    net_->fate = [fate](const Command&) { return fate; };
  }
  template <typename T>
  void SetFate(Fate fate) {
    net_->fate = [fate](const Command& command) { return Is<T>(command) ? fate : Fate::kPass; };
  }
  // Applies `fate` to the next `times` commands of type T. All other commands pass.
  template <typename T>
  void SetFateOfFirst(int times, Fate fate) {
    net_->fate = [fate, times](const Command& command) mutable {
      return Is<T>(command) && times-- > 0 ? fate : Fate::kPass;
    };
  }
  void Heal() { net_->fate = nullptr; }
  // Closes the session of the client's last command directly in the state machine. To the client,
  // this looks as if the cluster had ended the session.
  void EndSessionAtCluster() {
    const Command& last = net_->sent.back();
    machine_->Call({.session = last.session, .key = last.key, .operation = CloseSession{}}, {},
                   [](const absl::StatusOr<Reply>&) {});
  }

  tenure::testing::World world_{1};
  tenure::testing::VirtualNode& node_ = world_.AddNode("client");
  tenure::testing::VirtualNode& server_ = world_.AddNode("server");
  std::shared_ptr<backends::LocalBackend> machine_;
  std::shared_ptr<FaultyBackend> net_;
  Coordinator client_;
  Coordinator rival_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_TESTS_CLIENT_FIXTURE_H_
