// Tests that a coordinator closes its sessions before its destructor returns. Unlike in the other
// tests of the remote backend, the Loop has a real thread.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/remote/remote_backend.h"
#include "machine/codec.h"
#include "tenure/coordinator.h"
#include "tenure/link.h"
#include "tenure/loop.h"
#include "tenure/session.h"
#include "tests/support/one_shot_event.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::backends {
namespace {

// A fake member that answers every request, and counts the closed sessions. It answers a Forget
// after 50 ms, and all other requests at once.
class FakeMemberLink final : public Link {
 public:
  FakeMemberLink(Loop* loop, LinkSink* sink, std::atomic<int>* closes)
      : loop_(loop), sink_(sink), closes_(closes) {
    Later([](LinkSink* to) { to->OnConnected(""); });
  }
  ~FakeMemberLink() override { *alive_ = false; }

  void Send(std::vector<ClientRequest> requests) override {
    for (const ClientRequest& request : requests) {
      Reply reply;
      const absl::StatusOr<Command> command = machine::DecodeCommand(request.command);
      if (command.ok() && std::holds_alternative<OpenSession>(command->operation)) {
        reply.result = SessionOpened{.session = 7, .ttl_ns = 10'000'000'000};
      } else if (command.ok() && std::holds_alternative<CloseSession>(command->operation)) {
        reply.result = SessionClosed{};
        ++*closes_;
      }
      ClientReply encoded = {.id = request.id, .reply = machine::EncodeReply(reply)};
      if (request.kind == RequestKind::kGreet)
        encoded.view = std::make_shared<ClusterView>(ClusterView{.member = "a", .leader = "a"});
      const auto answer = [encoded](LinkSink* to) { to->OnMessage({.replies = {encoded}}); };
      if (command.ok() && std::holds_alternative<Forget>(command->operation)) {
        slow_ = loop_->At(loop_->Now() + absl::Milliseconds(50), [this, answer] { Later(answer); });
      } else {
        Later(answer);
      }
    }
  }

 private:
  template <typename Work>
  void Later(Work work) {
    loop_->Post([work = std::move(work), sink = sink_, alive = alive_] {
      if (*alive) work(sink);
    });
  }

  Loop* const loop_;
  LinkSink* const sink_;
  std::atomic<int>* const closes_;
  TimerHandle slow_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

// A coordinator whose backend runs on `loop`. Its member counts closed sessions in `closes`.
Coordinator ConnectToFakeMember(const std::shared_ptr<Loop>& loop, std::atomic<int>* closes) {
  const auto links = [raw = loop.get(), closes](const std::string&, LinkSink* sink) {
    return std::make_unique<FakeMemberLink>(raw, sink, closes);
  };
  return Coordinator(NewRemoteBackend(loop, links, {.endpoints = {"a:1"}, .linger = kPatience}));
}

// The last handles are dropped while a callback still runs and holds the session. The session must
// be closed before the coordinator's destructor returns, because the process may exit right after.
TEST(CoordinatorDestructionTest, SessionIsClosedOnDestructionDespiteRunningCallback) {
  std::atomic<int> closes{0};
  const std::shared_ptr<Loop> loop = NewThreadLoop();
  Coordinator coordinator = ConnectToFakeMember(loop, &closes);
  OneShotEvent opened;
  OneShotEvent gone;
  std::optional<Session> session;
  coordinator.OpenSession({}, [&](absl::StatusOr<Session> answer) {
    ASSERT_OK(answer);
    session = *std::move(answer);
    opened.Set();
    EXPECT_FALSE(gone.IsSetWithin(std::chrono::milliseconds(100)));
  });
  ASSERT_TRUE(opened.Await());
  session.reset();
  coordinator = Coordinator();
  EXPECT_EQ(closes, 1);
  gone.Set();
}

TEST(CoordinatorDestructionTest, DestructorWaitsForPendingForgetOfIdempotencyKeyAndClosesSession) {
  std::atomic<int> closes{0};
  const std::shared_ptr<Loop> loop = NewThreadLoop();
  Coordinator coordinator = ConnectToFakeMember(loop, &closes);
  coordinator.OpenSession()->idempotency("s").Forget("k", kPatience, [](const absl::Status&) {});
  coordinator = Coordinator();
  EXPECT_EQ(closes, 1);
}

}  // namespace
}  // namespace tenure::backends
