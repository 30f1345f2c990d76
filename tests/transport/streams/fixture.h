// Helpers for the tests of both network transports. They use loopback with ports that the system
// chooses, and wait for conditions instead of sleeping.
#ifndef TENURE_TESTS_TRANSPORT_STREAMS_FIXTURE_H_
#define TENURE_TESTS_TRANSPORT_STREAMS_FIXTURE_H_

#include <gtest/gtest.h>

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tenure/network_options.h"
#include "tests/support/patience.h"
#include "transport/grpc/grpc_loop.h"
#include "transport/grpc/grpc_server.h"
#include "transport/http2/epoll_loop.h"
#include "transport/http2/http2_server.h"
#include "transport/streams/client_link.h"
#include "transport/streams/stream_transport.h"

namespace tenure::net {

inline const MemberId kN1{"n1", 11};
inline const MemberId kN2{"n2", 22};

inline std::string KindName(TransportKind kind) {
  return kind == TransportKind::kGrpc ? "Grpc" : "Http2";
}

// The transport of the member under test, and that of its client or peer.
struct TransportPair {
  TransportKind member;
  TransportKind other;

  // For example, "Http2ToGrpc": a client or peer on tenure::http2, and a member on gRPC's library.
  std::string Name() const { return KindName(other) + "To" + KindName(member); }
  friend void PrintTo(const TransportPair& pair, std::ostream* out) { *out << pair.Name(); }
};
inline constexpr TransportPair kGrpcToGrpc = {TransportKind::kGrpc, TransportKind::kGrpc};
inline constexpr TransportPair kHttp2ToGrpc = {TransportKind::kGrpc, TransportKind::kHttp2};
inline constexpr TransportPair kGrpcToHttp2 = {TransportKind::kHttp2, TransportKind::kGrpc};
inline constexpr TransportPair kHttp2ToHttp2 = {TransportKind::kHttp2, TransportKind::kHttp2};

inline auto AllPairs() {
  return ::testing::Values(kGrpcToGrpc, kHttp2ToGrpc, kGrpcToHttp2, kHttp2ToHttp2);
}
// Has each transport once on each side. For tests that take seconds, or concern only one side.
inline auto EqualPairs() { return ::testing::Values(kGrpcToGrpc, kHttp2ToHttp2); }
inline std::string PairName(const ::testing::TestParamInfo<TransportPair>& test) {
  return test.param.Name();
}

class TransportPairTest : public ::testing::TestWithParam<TransportPair> {
 protected:
  // Copies, because GoogleTest frees the parameter during exit().
  const TransportKind member_kind_ = GetParam().member;
  const TransportKind other_kind_ = GetParam().other;
};

inline std::unique_ptr<StreamLoop> NewStreamLoop(TransportKind kind) {
  if (kind == TransportKind::kGrpc) return std::make_unique<GrpcLoop>();
  return std::make_unique<EpollLoop>();
}

inline std::unique_ptr<StreamTransport> NewStreamTransport(TransportKind kind,
                                                           const TransportOptions& options = {}) {
  return std::make_unique<StreamTransport>(
      options, kind == TransportKind::kGrpc ? NewGrpcServer : NewHttp2Server);
}

// A mutex and a condition variable for values that the loop's thread records and the test awaits.
class Log {
 public:
  void Change(const std::function<void()>& change) {
    std::lock_guard<std::mutex> lock(mutex_);
    change();
    changed_.notify_all();
  }
  // Waits until `condition` holds. False after kPatience.
  [[nodiscard]] bool Await(const std::function<bool()>& condition) {
    std::unique_lock<std::mutex> lock(mutex_);
    return changed_.wait_for(lock, kChronoPatience, condition);
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
};

// A fake member: a real transport with a sink that records all it receives. By default, it
// echoes each request's command as the reply. Set `answer` to change that.
class Member : public TransportSink {
 public:
  Member(TransportKind kind, MemberId id, const TransportOptions& options = {})
      : id_(std::move(id)), transport_(NewStreamTransport(kind, options)) {}
  // Stops the transport before the fields are destroyed, because its loop's thread uses them.
  ~Member() override { transport_->Stop(); }

  absl::Status Start(const std::string& listen = "127.0.0.1:0") {
    return transport_->Start({.id = id_, .address = listen}, this);
  }
  std::string address() const { return transport_->bound_address(); }
  StreamTransport& transport() { return *transport_; }
  void Stop() { transport_->Stop(); }

  void OnLoop(const std::function<void()>& work) {
    ASSERT_TRUE(transport_->loop().RunOnLoop(work));
  }
  void SetPeers(std::vector<Peer> peers) {
    OnLoop([&] { transport_->SetPeers(peers); });
  }
  void Send(const MemberId& to, PeerBody body) {
    OnLoop([&] { transport_->Send({.from = id_, .to = to, .body = std::move(body)}); });
  }
  void SendNumber(const MemberId& to, std::uint64_t number) {
    Send(to, Forward(ForwardClosed{number}));
  }

  // Returns a copy of one of the recorded fields, read under the mutex.
  template <typename Value>
  Value Get(Value Member::* recorded) {
    Value value;
    log.Change([&] { value = this->*recorded; });
    return value;
  }

  // The numbers that this member has received from `from` (name and incarnation) through
  // SendNumber.
  std::vector<std::uint64_t> NumbersFrom(const MemberId& from) const {
    std::vector<std::uint64_t> numbers;
    for (const Envelope& envelope : received) {
      if (envelope.from != from) continue;
      numbers.push_back(std::get<ForwardClosed>(std::get<Forward>(envelope.body)).origin);
    }
    return numbers;
  }

  Log log;
  std::vector<Envelope> received;
  std::vector<ClientRequest> requests;
  std::vector<ConnectionId> closed;
  std::vector<std::string> down;
  std::vector<std::string> notices;
  std::vector<ClientIdentity> opened;
  std::vector<std::string> refused;  // the reason for each refused connection
  std::string known_token;           // the digest of the only accepted token
  std::size_t request_batches = 0;
  std::function<void(ConnectionId, const std::vector<ClientRequest>&)> answer =
      [this](ConnectionId connection, const std::vector<ClientRequest>& asked) {
        ServerMessage message;
        for (const ClientRequest& request : asked) {
          message.replies.push_back({.id = request.id, .reply = request.command});
        }
        transport_->SendToClient(connection, std::move(message));
      };

 private:
  void OnPeer(Envelope envelope) override {
    log.Change([&] { received.push_back(std::move(envelope)); });
  }
  void OnPeerDown(absl::string_view name) override {
    log.Change([&] { down.emplace_back(name); });
  }
  void OnClientOpened(ConnectionId /*connection*/, ClientIdentity who) override {
    log.Change([&] { opened.push_back(std::move(who)); });
  }
  bool KnowsToken(absl::string_view digest) override { return digest == known_token; }
  void OnRefused(std::string /*address*/, absl::Status why) override {
    log.Change([&] { refused.emplace_back(why.message()); });
  }
  void OnClientRequests(ConnectionId connection, std::vector<ClientRequest> asked) override {
    log.Change([&] {
      ++request_batches;
      requests.insert(requests.end(), asked.begin(), asked.end());
    });
    if (answer) answer(connection, asked);
  }
  void OnClientClosed(ConnectionId connection) override {
    log.Change([&] { closed.push_back(connection); });
  }
  void OnNotice(std::string line) override {
    log.Change([&] { notices.push_back(std::move(line)); });
  }

  const MemberId id_;
  std::unique_ptr<StreamTransport> transport_;
};

// Sends `number` every 10 ms until `to` has received it. The transport may drop messages, so real
// members retransmit too.
inline void SendUntilReceived(Member& from, Member& to, const MemberId& from_id,
                              const MemberId& to_id, std::uint64_t number) {
  for (int tries = 0; tries < kPatienceMs / 10; ++tries) {
    from.SendNumber(to_id, number);
    std::promise<void> later;
    const TimerHandle timer = from.transport().loop().At(
        from.transport().loop().Now() + absl::Milliseconds(10), [&] { later.set_value(); });
    later.get_future().wait();
    bool received = false;
    to.log.Change([&] {
      const auto numbers = to.NumbersFrom(from_id);
      received = std::find(numbers.begin(), numbers.end(), number) != numbers.end();
    });
    if (received) return;
  }
  FAIL() << number << " was never received";
}

// Blocks a loop until Release.
class BlockedLoop {
 public:
  explicit BlockedLoop(Loop& loop) {
    const auto held = std::make_shared<std::promise<void>>();
    loop.Post([held, released = release_.get_future()] {
      held->set_value();
      released.wait();
    });
    held->get_future().wait();
  }
  void Release() { release_.set_value(); }

 private:
  std::promise<void> release_;  // destroying the promise also unblocks the loop
};

// A client that records all it receives.
class Client : public LinkSink {
 public:
  // Sends `queued` requests, as SendEach does, before the connection exists.
  Client(TransportKind kind, const std::string& address, const ClientLinkOptions& options = {},
         std::uint64_t queued = 0)
      : loop_(NewStreamLoop(kind)) {
    OnLoop([&] {
      link_ = ConnectClientLink(loop_.get(), address, this, options);
      SendEachOnLoop(queued);
    });
  }
  ~Client() override { Close(); }

  StreamLoop& loop() { return *loop_; }
  void Close() {
    OnLoop([&] { link_.reset(); });
  }
  void Send(std::vector<ClientRequest> asked) {
    OnLoop([&] { link_->Send(std::move(asked)); });
  }
  // Calls Link::Send once for each of `count` requests, all in one turn.
  void SendEach(std::uint64_t count) {
    OnLoop([&] { SendEachOnLoop(count); });
  }

  Log log;
  bool connected = false;
  std::vector<ClientReply> replies;
  std::vector<std::string> events;
  std::size_t messages = 0;
  std::vector<absl::Status> closed;

 private:
  void OnConnected(std::string) override {
    log.Change([&] { connected = true; });
  }
  void OnMessage(ServerMessage message) override {
    log.Change([&] {
      ++messages;
      for (ClientReply& reply : message.replies) replies.push_back(std::move(reply));
      for (std::string& event : message.events) events.push_back(std::move(event));
    });
  }
  void OnClosed(absl::Status why) override {
    log.Change([&] { closed.push_back(std::move(why)); });
  }

  void OnLoop(const std::function<void()>& work) { ASSERT_TRUE(loop_->RunOnLoop(work)); }

  void SendEachOnLoop(std::uint64_t count) {
    for (std::uint64_t id = 1; id <= count; ++id) link_->Send({{.id = id, .command = "c"}});
  }

  const std::unique_ptr<StreamLoop> loop_;
  std::unique_ptr<Link> link_;
};

}  // namespace tenure::net

#endif  // TENURE_TESTS_TRANSPORT_STREAMS_FIXTURE_H_
