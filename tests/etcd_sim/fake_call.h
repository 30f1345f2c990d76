// One call between a client and a member of the fake etcd.
#ifndef TENURE_TESTS_ETCD_SIM_FAKE_CALL_H_
#define TENURE_TESTS_ETCD_SIM_FAKE_CALL_H_

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "backends/etcd/rpc/channel.h"
#include "tenure/testing/world.h"

namespace tenure::etcd {

// The messages of each direction arrive in their order, after a short random time.
class FakeCall : public std::enable_shared_from_this<FakeCall> {
 public:
  FakeCall(for_testing::World& world, Loop& loop, int member, RpcHandlers handlers)
      : world_(world), loop_(loop), member_(member), handlers_(std::move(handlers)) {}

  int member() const { return member_; }
  bool over() const { return cancelled_ || ended_; }

  // ---- For the client
  void ToMember(std::function<void()> arrive) { Send(to_member_, std::move(arrive)); }
  void Cancel() { cancelled_ = true; }

  // ---- For the member. Nothing is sent after End.
  void Respond(std::string bytes) {
    if (!over()) ToClient([this, bytes = std::move(bytes)] { handlers_.on_response(bytes); });
  }
  void End(const absl::Status& status) {
    if (!over()) ToClient([this, status] { handlers_.on_end(status); });
    ended_ = true;
  }

 private:
  using Wire = std::deque<std::function<void()>>;

  void Send(Wire& wire, std::function<void()> arrive) {
    wire.push_back(std::move(arrive));
    world_.After(world_.RandomDuration(absl::Microseconds(100), absl::Milliseconds(3)),
                 [self = shared_from_this(), &wire] {
                   const std::function<void()> first = std::move(wire.front());
                   wire.pop_front();
                   first();
                 });
  }
  void ToClient(std::function<void()> handle) {
    Send(to_client_, [this, handle = std::move(handle)] {
      loop_.Post([self = shared_from_this(), handle] {
        if (!self->cancelled_) handle();
      });
    });
  }

  for_testing::World& world_;
  Loop& loop_;
  const int member_;
  const RpcHandlers handlers_;
  Wire to_member_, to_client_;
  bool cancelled_ = false;
  bool ended_ = false;
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_FAKE_CALL_H_
