// A fixture that runs the remote backend on simulated time, over fake links. The test plays the
// members.
#ifndef TENURE_TESTS_BACKENDS_REMOTE_BACKEND_FIXTURE_H_
#define TENURE_TESTS_BACKENDS_REMOTE_BACKEND_FIXTURE_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "backends/remote/member_connection.h"
#include "backends/remote/remote_backend.h"
#include "machine/codec.h"
#include "tenure/errors.h"
#include "tenure/link.h"
#include "tenure/testing/world.h"

namespace tenure::backends {

inline constexpr ClusterId kOwnCluster = {1, 1};
inline constexpr ClusterId kForeignCluster = {2, 2};

// The ClusterView with which `member` answers a greeting: `leader` leads, and the members are a, b
// and c at the addresses a:1, b:1 and c:1.
inline ClusterView ViewOf(const std::string& member, const std::string& leader,
                          const ClusterId& cluster = kOwnCluster) {
  return {.member = member,
          .leader = leader,
          .leader_address = leader.empty() ? "" : leader + ":1",
          .cluster = cluster,
          .members = {{{"a", 1}, "a:1"}, {{"b", 1}, "b:1"}, {{"c", 1}, "c:1"}},
          .members_index = 1};
}

// A Link that records its requests. The test answers them through `sink`.
struct FakeLink final : Link {
  FakeLink(std::string to, LinkSink* its_sink, std::vector<FakeLink*>* all)
      : address(std::move(to)), sink(its_sink), links(all) {
    links->push_back(this);
  }
  ~FakeLink() override { std::erase(*links, this); }
  void Send(std::vector<ClientRequest> requests) override {
    if (requests.front().id == kGreetingId) return greetings.push_back(requests.front().kind);
    if (requests.front().pings_leader()) return leader_pings.push_back(requests.front());
    ++sends;
    for (ClientRequest& each : requests) sent.push_back(std::move(each));
  }
  std::uint64_t bytes_received() const override { return bytes; }

  std::uint64_t bytes = 0;
  const std::string address;
  LinkSink* const sink;
  std::vector<FakeLink*>* const links;
  std::vector<ClientRequest> sent;
  // The kinds of the greetings and pings sent on this link; they are not in `sent`.
  std::vector<RequestKind> greetings;
  std::vector<ClientRequest> leader_pings;  // those without an answer
  std::size_t sends = 0;                    // the number of Send() calls, without greetings
};

class RemoteBackendTest : public ::testing::Test {
 protected:
  RemoteBackendTest() { MakeBackend({}); }
  ~RemoteBackendTest() override {
    backend_ = nullptr;
    world_.RunFor(absl::Seconds(1));
    EXPECT_TRUE(links_.empty()) << "a link outlived its backend";
  }

  void MakeBackend(RemoteBackendOptions options) {
    if (options.endpoints.empty()) options.endpoints = {"a:1", "b:1", "c:1"};
    options.linger = absl::ZeroDuration();
    backend_ = NewRemoteBackend(
        std::shared_ptr<Loop>(std::shared_ptr<void>(), &node_.loop()),
        [this](const std::string& address, LinkSink* sink) {
          return std::make_unique<FakeLink>(address, sink, &links_);
        },
        options);
  }

  // Starts a call. Its result will be stored in `*outcome`.
  void Call(Operation operation, std::optional<absl::StatusOr<Reply>>* outcome,
            CallOptions options = {}) {
    Command command;
    command.operation = std::move(operation);
    backend_->Call(std::move(command), std::move(options),
                   [outcome](absl::StatusOr<Reply> reply) { *outcome = std::move(reply); });
    Settle();
  }

  void Settle() { world_.RunFor(absl::Milliseconds(1)); }

  FakeLink* OnlyLink() {
    EXPECT_EQ(links_.size(), 1u);
    return links_.empty() ? nullptr : links_.back();
  }

  // The newest link to `address`, or null.
  FakeLink* LinkTo(const std::string& address) const {
    const auto found = std::find_if(links_.rbegin(), links_.rend(),
                                    [&](const FakeLink* link) { return link->address == address; });
    return found == links_.rend() ? nullptr : *found;
  }
  FakeLink* AwaitLink(const std::string& address) {
    EXPECT_TRUE(world_.RunUntil([&] { return LinkTo(address) != nullptr; }, absl::Seconds(5)))
        << "the client did not connect to " << address;
    return LinkTo(address);
  }
  // Waits until the client connects to `address`, and answers its greeting without a cluster id or
  // member list. `leader` is the leader's address in that answer; by default, the member leads.
  FakeLink* AwaitConnected(const std::string& address, const std::string& leader = "") {
    FakeLink* const link = AwaitLink(address);
    const std::string& named = leader.empty() ? address : leader;
    Greet(link, {.member = address, .leader = named, .leader_address = named});
    return link;
  }
  void Greet(FakeLink* link, ClusterView view) {
    Send(
        link,
        {.replies = {{.id = kGreetingId, .view = std::make_shared<ClusterView>(std::move(view))}}});
  }
  void Close(FakeLink* link, const absl::Status& why) {
    OnLoop([sink = link->sink, why] { sink->OnClosed(why); });
  }

  // Refuses each dial for `time`, and returns their number.
  int RefuseDialsFor(absl::Duration time) {
    const absl::Duration end = world_.now() + time;
    int dials = 0;
    for (; world_.RunUntil([&] { return !links_.empty(); }, end - world_.now()); ++dials)
      Close(links_.back(), absl::UnavailableError("refused"));
    return dials;
  }

  void OnLoop(absl::AnyInvocable<void() &&> work) {
    node_.loop().Post(std::move(work));
    Settle();
  }

  void Answer(FakeLink* link, const ClientRequest& request, Revision revision) {
    Reply reply;
    reply.revision = revision;
    reply.result = LockGranted{.token = revision};
    Send(link, {.replies = {{.id = request.id, .reply = machine::EncodeReply(reply)}}});
  }
  void Refuse(FakeLink* link, const ClientRequest& request, Refusal refusal,
              const std::string& leader = "") {
    Send(link, {.replies = {{.id = request.id,
                             .refusal = refusal,
                             .message = "because",
                             .leader_address = leader}}});
  }
  void Send(FakeLink* link, ServerMessage message) {
    LinkSink* const sink = link->sink;
    OnLoop([sink, message = std::move(message)]() mutable { sink->OnMessage(std::move(message)); });
  }

  testing::World world_{1};
  testing::VirtualNode& node_ = world_.AddNode("client");
  std::vector<FakeLink*> links_;
  std::shared_ptr<Backend> backend_;
};

struct RecordingSink final : EventSink {
  void OnEvent(SessionEvent event) override { revisions.push_back(event.revision); }
  std::vector<Revision> revisions;
};

inline std::string Event(SessionId session, Revision revision) {
  return machine::EncodeEvent({.session = session,
                               .revision = revision,
                               .body = WaitEndedEvent{.acquire = 1, .name = "x"}});
}

}  // namespace tenure::backends

#endif  // TENURE_TESTS_BACKENDS_REMOTE_BACKEND_FIXTURE_H_
