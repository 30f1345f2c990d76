// SPDX-License-Identifier: Apache-2.0
// The network of a simulated world: latency, loss, duplication, reordering, cuts, and client
// connections.
#ifndef TENURE_TESTING_NETWORK_H_
#define TENURE_TESTING_NETWORK_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/testing/namespace.h"
#include "tenure/transport.h"

namespace tenure::for_testing {

class NetworkImpl;
class VirtualNode;

// How a one-way link treats messages between members. `loss`, `duplication` and `reordering` are
// probabilities from 0 to 1. Client connections are streams, so only the latency applies to them.
struct LinkOptions {
  DurationArg latency_min = absl::Microseconds(50);
  DurationArg latency_max = absl::Microseconds(500);
  double loss = 0;
  double duplication = 0;
  // A duplicate arrives up to this much later than its original.
  DurationArg duplicate_delay = absl::Milliseconds(10);
  // The chance that later messages may overtake a message.
  double reordering = 0;
  // The most messages in flight or waiting at the receiver. The link drops further messages.
  std::size_t capacity = 4096;
};

// Receives the events of a ClientStream. The stream calls it on its node's loop, never from inside
// Connect or Send.
class ClientStreamSink {
 public:
  virtual ~ClientStreamSink() = default;
  virtual void OnConnected() = 0;
  virtual void OnMessage(ServerMessage message) = 0;
  // The stream has closed, and calls the sink no more. Unanswered requests may or may not have
  // reached the member.
  virtual void OnClosed(absl::Status why) = 0;
};

// The client's end of a connection to a member. Destroying it closes the connection without a call
// to the sink. It must not outlive the world.
class ClientStream {
 public:
  virtual ~ClientStream() = default;
  // May be called before OnConnected. All requests sent in one turn of the loop arrive together.
  virtual void Send(std::vector<ClientRequest> requests) = 0;
};

// A simulated network.
//
// An address is any string. A member's address is the one that was passed to Transport::Start. A
// client's address is the name of its node.
//
// If both ends of a link are names of nodes, a call concerns all members and clients on them, also
// those that start later. When the World ends, it warns on standard error of an end that nothing
// has ever had, such as a misspelt name.
//
// A message reaches the process that has the address at the time of arrival. That can be a later
// incarnation, so receivers must check the incarnation. The transport drops only messages for
// another member name.
class VirtualNetwork {
 public:
  explicit VirtualNetwork(NetworkImpl& impl) : impl_(impl) {}  // called by World

  // Sets the options of all links that have no options of their own.
  void SetDefaults(const LinkOptions& options);
  // Sets the options of the link from `from` to `to`, for future messages.
  void SetLinkOptions(TextArg from, TextArg to, const LinkOptions& options);

  // Cuts or restores one direction. A cut loses the messages in flight. A client connection stalls
  // if either direction is cut, and closes at both ends after the time of set_stream_timeout.
  void SetLink(TextArg from, TextArg to, bool up);
  // Like SetLink, for both directions.
  void SetLinks(TextArg a, TextArg b, bool up);
  // Cuts `node` off from all other nodes, also from later ones. Its own clients still reach its
  // member.
  void Isolate(VirtualNode& node);
  // Restores all cut and clogged links.
  void MendAll();
  // Holds back the messages in one direction. When the link is unclogged, they all arrive at once,
  // in random order.
  void SetClogged(TextArg from, TextArg to, bool clogged);
  void set_stream_timeout(DurationArg timeout);

  // Connects a client on `node`. Then OnConnected or OnClosed is called. `sink` must live until the
  // stream is destroyed.
  std::unique_ptr<ClientStream> Connect(VirtualNode& node, TextArg address, ClientStreamSink* sink);

  std::uint64_t messages_sent() const;
  std::uint64_t messages_delivered() const;

 private:
  NetworkImpl& impl_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_NETWORK_H_
