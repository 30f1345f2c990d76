// The in-process network: transports for members inside one process, and clients' connections to
// them. Each transport has a thread of its own, and a message is work posted to the receiver's
// thread.
#include "transport/inprocess.h"

#include <atomic>
#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/threads/require_thread.h"
#include "tenure/transport.h"
#include "tenure/wire.h"

namespace tenure {
namespace {

// The limits for undelivered messages to one peer, and for undelivered frames to one client.
constexpr std::size_t kPeerQueueMax = 4096;
constexpr std::size_t kClientQueueMax = 4096;

// Travels with a message, and counts it in `counter` until the message is delivered or dropped.
class InFlight {
 public:
  using Counter = std::shared_ptr<std::atomic<std::size_t>>;
  explicit InFlight(Counter counter) : counter_(std::move(counter)) { ++*counter_; }
  InFlight(InFlight&&) noexcept = default;
  ~InFlight() {
    if (counter_ != nullptr) Require(counter_->fetch_sub(1) > 0, "each message is counted");
  }

 private:
  Counter counter_;
};

// A client's connection, shared by both ends.
struct Stream {
  ConnectionId id = 0;
  std::string client_address;
  // Only the client's loop uses `sink` and `closed`.
  LinkSink* sink = nullptr;
  bool closed = false;

  const InFlight::Counter unread = std::make_shared<std::atomic<std::size_t>>(0);

  // Runs `work` on the client's loop, unless the client is destroyed first.
  void PostToClient(absl::AnyInvocable<void() &&> work) {
    std::lock_guard<std::mutex> lock(mutex);
    if (client_loop != nullptr) client_loop->Post(std::move(work));
  }
  std::mutex mutex;
  Loop* client_loop = nullptr;  // null once the client is gone
};

void CloseAtClient(const std::shared_ptr<Stream>& stream, absl::Status why) {
  stream->PostToClient([stream, why = std::move(why)]() mutable {
    if (stream->sink == nullptr || std::exchange(stream->closed, true)) return;
    stream->sink->OnClosed(std::move(why));
  });
}

struct Route {
  std::string address;
  InFlight::Counter in_flight;
  std::vector<std::string> earlier = {};
};

// The address from which a peer last sent a message. Answers go there if SetPeers did not name that
// peer.
struct ReturnPath {
  MemberId peer;
  Route route;
};
constexpr std::size_t kReturnPathsMax = 64;

// The part of a started transport that other transports and clients use.
struct Endpoint {
  Identity self;
  // The member's loop. Other threads use this pointer only while they hold the network's mutex and
  // the endpoint is registered with the network. The transport unregisters before it destroys the
  // loop, so the pointer is valid during such a use.
  Loop* loop = nullptr;
  // The following fields are used on the loop only.
  TransportSink* sink = nullptr;
  std::map<ConnectionId, std::shared_ptr<Stream>> streams;
  std::map<std::string, ReturnPath> return_paths;  // by the peer's member name

  void NoteReturnPath(const MemberId& peer, const std::string& address) {
    RequireOnLoop(*loop);
    if (return_paths.size() >= kReturnPathsMax) return_paths.clear();
    ReturnPath& back = return_paths[peer.name];
    if (back.peer == peer && back.route.address == address) return;
    back = {peer, {address, std::make_shared<std::atomic<std::size_t>>(0)}};
  }
};
using EndpointPtr = std::shared_ptr<Endpoint>;

void CloseAtServer(const EndpointPtr& endpoint, ConnectionId id) {
  RequireOnLoop(*endpoint->loop);
  if (endpoint->streams.erase(id) == 0 || endpoint->sink == nullptr) return;
  endpoint->sink->OnClientClosed(id);
}

class Network final : public InProcessNetwork {
 public:
  std::unique_ptr<Transport> NewTransport() override;

  void SetLink(absl::string_view from, absl::string_view to, bool up) override {
    std::lock_guard<std::mutex> lock(mutex_);
    if (up) {
      cuts_.erase({std::string(from), std::string(to)});
    } else {
      cuts_.emplace(from, to);
    }
  }

  absl::Status Listen(const EndpointPtr& endpoint) {
    std::lock_guard<std::mutex> lock(mutex_);
    if (endpoints_.try_emplace(endpoint->self.address, endpoint).second) return absl::OkStatus();
    return absl::UnavailableError(
        absl::StrCat("cannot listen on ", endpoint->self.address, ": address in use"));
  }
  void Unlisten(const EndpointPtr& endpoint) {
    std::lock_guard<std::mutex> lock(mutex_);
    const auto found = endpoints_.find(endpoint->self.address);
    if (found != endpoints_.end() && found->second == endpoint) endpoints_.erase(found);
  }

  // PostTo runs `work` on the loop of the transport with the address `to`. It returns false if
  // there is no such transport, or the link from `from` to `to` is cut.
  using Work = absl::AnyInvocable<void(const EndpointPtr&) &&>;
  bool PostTo(const std::string& from, const std::string& to, Work work) {
    const MutexLock lock(mutex_);
    const auto found = endpoints_.find(to);
    if (found == endpoints_.end() || IsCut(lock, from, to)) return false;
    const EndpointPtr& endpoint = found->second;
    endpoint->loop->Post(
        [endpoint, work = std::move(work)]() mutable { std::move(work)(endpoint); });
    return true;
  }
  bool IsAt(const std::string& name, const std::string& address) {
    std::lock_guard<std::mutex> lock(mutex_);
    const auto found = endpoints_.find(address);
    return found != endpoints_.end() && found->second->self.id.name == name;
  }
  bool Up(const std::string& from, const std::string& to) {
    const MutexLock lock(mutex_);
    return !IsCut(lock, from, to);
  }
  ConnectionId NewConnection() { return ++last_connection_; }

 private:
  bool IsCut(const MutexLock& lock, const std::string& from, const std::string& to) const {
    RequireHeld(lock, mutex_);
    return !cuts_.empty() && cuts_.contains({from, to});
  }

  std::mutex mutex_;
  std::map<std::string, EndpointPtr> endpoints_;  // by address
  std::set<std::pair<std::string, std::string>> cuts_;
  std::atomic<ConnectionId> last_connection_{0};
};

// ---- The member's end

class InProcessTransport final : public Transport {
 public:
  explicit InProcessTransport(Network& network) : network_(network), loop_(NewThreadLoop()) {}
  ~InProcessTransport() override { Stop(); }

  Loop& loop() override { return *loop_; }
  absl::Status Start(const Identity& self, TransportSink* sink) override;
  std::optional<TransportSecurity> security() const override {
    return TransportSecurity{.in_process = true};
  }
  std::string bound_address() const override {
    const Identity& self = endpoint_->self;
    return self.listen.empty() ? self.address : self.listen;
  }
  void SetPeers(absl::Span<const Peer> peers) override;
  void Send(Envelope envelope) override;
  void SendToClient(ConnectionId connection, ServerMessage message) override;
  void CloseClient(ConnectionId connection, absl::Status why) override;
  void Stop() override;

 private:
  const Route* RouteOf(const Envelope& envelope) const;

  Network& network_;
  const EndpointPtr endpoint_ = std::make_shared<Endpoint>();
  std::map<std::string, Route> routes_;  // the peers from SetPeers, by member name
  bool listening_ = false;
  // Declared last and so destroyed first, because its posted work uses the fields above.
  std::unique_ptr<Loop> loop_;
};

absl::Status InProcessTransport::Start(const Identity& self, TransportSink* sink) {
  endpoint_->self = self;
  endpoint_->loop = loop_.get();
  // Safe on this thread: Listen takes the network's mutex before the loop can read the sink.
  endpoint_->sink = sink;
  absl::Status status = network_.Listen(endpoint_);
  listening_ = status.ok();
  return status;
}

void InProcessTransport::SetPeers(absl::Span<const Peer> peers) {
  RequireOnLoop(*loop_);
  std::map<std::string, Route> routes;
  for (const Peer& peer : peers) {
    const auto old = routes_.find(peer.name);
    InFlight::Counter in_flight = old != routes_.end() && old->second.address == peer.address
                                      ? old->second.in_flight
                                      : std::make_shared<std::atomic<std::size_t>>(0);
    routes[peer.name] = {peer.address, std::move(in_flight), peer.earlier};
  }
  routes_ = std::move(routes);
}

const Route* InProcessTransport::RouteOf(const Envelope& envelope) const {
  const auto route = routes_.find(envelope.to.name);
  if (route != routes_.end()) return &route->second;
  const auto back = endpoint_->return_paths.find(envelope.to.name);
  const bool known = back != endpoint_->return_paths.end() && back->second.peer == envelope.to;
  return known && wire::IsAnswer(envelope.body) ? &back->second.route : nullptr;
}

void InProcessTransport::Send(Envelope envelope) {
  RequireOnLoop(*loop_);
  const Route* const route = RouteOf(envelope);
  if (route == nullptr || *route->in_flight >= kPeerQueueMax) return;
  // The transport sets the sender, so that a member cannot use another member's name.
  envelope.from = endpoint_->self.id;
  const std::string* address = &route->address;
  for (const std::string& earlier : route->earlier) {
    if (network_.IsAt(envelope.to.name, *address)) break;
    address = &earlier;
  }
  network_.PostTo(endpoint_->self.address, *address,
                  [envelope = std::move(envelope), counted = InFlight(route->in_flight),
                   sender = endpoint_->self.address](const EndpointPtr& to) mutable {
                    if (to->sink == nullptr || to->self.id.name != envelope.to.name) return;
                    to->NoteReturnPath(envelope.from, sender);
                    to->sink->OnPeer(std::move(envelope));
                  });
}

void InProcessTransport::SendToClient(ConnectionId connection, ServerMessage message) {
  RequireOnLoop(*loop_);
  const auto found = endpoint_->streams.find(connection);
  if (found == endpoint_->streams.end()) return;
  const std::shared_ptr<Stream> stream = found->second;
  if (*stream->unread >= kClientQueueMax) {
    CloseClient(connection, absl::ResourceExhaustedError("the client does not read"));
  } else if (!network_.Up(endpoint_->self.address, stream->client_address)) {
    CloseClient(connection, absl::UnavailableError("the connection is cut"));
  } else {
    stream->PostToClient(
        [stream, message = std::move(message), counted = InFlight(stream->unread)]() mutable {
          if (stream->sink != nullptr && !stream->closed)
            stream->sink->OnMessage(std::move(message));
        });
  }
}

void InProcessTransport::CloseClient(ConnectionId connection, absl::Status why) {
  RequireOnLoop(*loop_);
  const auto found = endpoint_->streams.find(connection);
  if (found == endpoint_->streams.end()) return;
  CloseAtClient(found->second, std::move(why));
  loop_->Post([endpoint = endpoint_, connection] { CloseAtServer(endpoint, connection); });
}

void InProcessTransport::Stop() {
  if (!std::exchange(listening_, false)) return;
  Require(!loop_->OnLoop(), "a Loop does not wait for itself");
  network_.Unlisten(endpoint_);
  // The shutdown is posted to the loop, so that work posted earlier runs first and can still send.
  std::promise<void> stopped;
  loop_->Post([&] {
    endpoint_->sink = nullptr;
    for (const auto& [id, stream] : std::exchange(endpoint_->streams, {})) {
      CloseAtClient(stream, absl::UnavailableError("the member stopped"));
    }
    stopped.set_value();
  });
  stopped.get_future().wait();
}

std::unique_ptr<Transport> Network::NewTransport() {
  return std::make_unique<InProcessTransport>(*this);
}

// ---- The client's end

class Client final : public Link {
 public:
  Client(Network& network, Loop& loop, absl::string_view from, absl::string_view to, LinkSink* sink)
      : network_(network), loop_(loop), to_(to), stream_(std::make_shared<Stream>()) {
    RequireOnLoop(loop);
    stream_->id = network.NewConnection();
    stream_->client_address = std::string(from);
    stream_->client_loop = &loop;
    stream_->sink = sink;
    const auto accept = [stream = stream_](const EndpointPtr& endpoint) {
      if (endpoint->sink == nullptr) {
        CloseAtClient(stream, absl::UnavailableError("the member stopped"));
        return;
      }
      endpoint->streams[stream->id] = stream;
      stream->PostToClient([stream] {
        if (stream->sink != nullptr && !stream->closed)
          stream->sink->OnConnected(/*leader_address=*/"");
      });
    };
    if (!network_.PostTo(stream_->client_address, to_, accept)) {
      CloseAtClient(stream_, absl::UnavailableError(absl::StrCat("no member answers at ", to_)));
    }
  }

  ~Client() override {
    stream_->sink = nullptr;
    {
      std::lock_guard<std::mutex> lock(stream_->mutex);
      stream_->client_loop = nullptr;
    }
    network_.PostTo(stream_->client_address, to_, [id = stream_->id](const EndpointPtr& endpoint) {
      CloseAtServer(endpoint, id);
    });
  }

  void Send(std::vector<ClientRequest> requests) override {
    RequireOnLoop(loop_);
    if (stream_->closed) return;
    auto deliver = [stream = stream_,
                    requests = std::move(requests)](const EndpointPtr& endpoint) mutable {
      // Drops the requests if the member has stopped, or another transport listens at its address
      // now.
      if (endpoint->sink == nullptr || !endpoint->streams.contains(stream->id)) return;
      endpoint->sink->OnClientRequests(stream->id, std::move(requests));
    };
    if (!network_.PostTo(stream_->client_address, to_, std::move(deliver))) {
      CloseAtClient(stream_, absl::UnavailableError("the connection is cut"));
    }
  }

 private:
  Network& network_;
  const Loop& loop_;
  const std::string to_;
  const std::shared_ptr<Stream> stream_;
};

}  // namespace

std::unique_ptr<InProcessNetwork> NewInProcessNetwork() { return std::make_unique<Network>(); }

std::unique_ptr<Link> ConnectInProcess(InProcessNetwork& network, Loop& loop,
                                       absl::string_view from, absl::string_view to,
                                       LinkSink* sink) {
  // Every InProcessNetwork is a Network.
  return std::make_unique<Client>(static_cast<Network&>(network), loop, from, to, sink);
}

}  // namespace tenure
