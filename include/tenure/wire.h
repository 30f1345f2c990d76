// SPDX-License-Identifier: Apache-2.0
// Encodes and decodes the messages of transport.h, for a Transport or a Link that leaves the
// process (docs/internals/own_parts.md). The encoding is protobuf's, and later versions of
// Tenure read it.
//
// A *frame* is a string with any number of elements: append them one after another. An empty frame
// is valid. A frame does not contain its own length, so the transport must keep frames apart.
// Nor does a frame say whether it is a PeerFrame, a ClientFrame or a ServerFrame. Members and
// clients connect to the same address, so the transport must mark the kind of each connection.
//
//   From    To      First frame  Later frames              Decoded by
//   member  member  PeerHello    AppendEnvelope            ParsePeerFrame
//   client  member  ClientHello  AppendRequest             ParseClientFrame
//   member  client  ServerHello  AppendReply, AppendEvent  ParseServerFrame
//
// An encoded Envelope has no member names. Before TransportSink::OnPeer, set `from` to the sender
// in the connection's PeerHello, and `to.name` to the receiver's own name.
//
// Parsing is safe for untrusted input: the input's size and kMaxElements bound the memory that it
// allocates. All functions are thread-safe, and take time in proportion to the bytes.
#ifndef TENURE_WIRE_H_
#define TENURE_WIRE_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tenure/buffer_pool.h"
#include "tenure/transport.h"

namespace tenure::wire {

// The most elements that a frame may have; parsing fails before it allocates more. Elements are
// envelopes, requests, replies, events and log entries, including nested ones.
inline constexpr std::size_t kMaxElements = 65536;

// The first frame of each stream has one of these hellos. Only transports read them, so yours may
// use another handshake. Tenure's transports accept every `protocol` version except 0.
struct PeerHello {
  std::uint32_t protocol = kWireProtocolVersion;
  std::string from_name;
  std::uint64_t from_incarnation = 0;
  std::string to_name;  // a member with another name must close the connection

  friend bool operator==(const PeerHello&, const PeerHello&) = default;
};
struct ClientHello {
  std::uint32_t protocol = kWireProtocolVersion;
  std::string label;              // names the client for operators; may be empty
  std::string bearer_token = {};  // a secret, which must not be logged

  friend bool operator==(const ClientHello&, const ClientHello&) = default;
};
struct ServerHello {
  std::uint32_t protocol = kWireProtocolVersion;
  std::string member_name;
  std::string leader_address;  // for LinkSink::OnConnected; may be empty

  friend bool operator==(const ServerHello&, const ServerHello&) = default;
};

struct PeerFrame {
  std::optional<PeerHello> hello;
  // The member names in these envelopes are empty, because only the stream's hello carries them.
  // Parsing leaves out messages that this version of Tenure does not know, as if they had been
  // lost.
  std::vector<Envelope> envelopes;
};
struct ClientFrame {
  std::optional<ClientHello> hello;
  std::vector<ClientRequest> requests;  // `kind` is kUnknownKind if this version does not know it
};
struct ServerFrame {
  std::optional<ServerHello> hello;
  ServerMessage message;
};

inline constexpr auto kUnknownKind = static_cast<RequestKind>(255);

// True if `body` answers a peer's message. A transport must deliver an answer even if SetPeers did
// not name that peer, for example on the connection that the peer opened. A member whose log is
// behind does not know all members of its cluster, but must still answer them.
bool IsAnswer(const PeerBody& body);

// Each of these encodes its argument and appends it to `frame`. They check no limit. So begin a new
// frame before one gets too long for your receiver, or has kMaxElements. One frame for each element
// is the simplest way.
void AppendHello(const PeerHello& hello, std::string* frame);
void AppendHello(const ClientHello& hello, std::string* frame);
void AppendHello(const ServerHello& hello, std::string* frame);
void AppendEnvelope(const Envelope& envelope, std::string* frame);
void AppendRequest(const ClientRequest& request, std::string* frame);
void AppendReply(const ClientReply& reply, std::string* frame);
void AppendEvent(absl::string_view event, std::string* frame);

// Each of these decodes one frame. kInvalidArgument: the frame is malformed. The caller should then
// close the connection, because the sender is broken or hostile. Decoded strings reuse memory from
// `buffers`, unless that is null.
absl::StatusOr<PeerFrame> ParsePeerFrame(absl::string_view bytes);
absl::StatusOr<ClientFrame> ParseClientFrame(absl::string_view bytes,
                                             BufferPool* buffers = nullptr);
absl::StatusOr<ServerFrame> ParseServerFrame(absl::string_view bytes,
                                             BufferPool* buffers = nullptr);

}  // namespace tenure::wire

#endif  // TENURE_WIRE_H_
