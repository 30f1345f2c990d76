// Converts between the structs of tenure/transport.h and the frames of peer.proto and client.proto.
// Every transport that leaves the process uses this encoding.
//
// A frame is a message with repeated fields, so it can be built by appending one element after
// another. Parsing is safe for untrusted input: the input's size and kMaxElements bound the memory
// that it allocates.
#ifndef TENURE_TRANSPORT_WIRE_H_
#define TENURE_TRANSPORT_WIRE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "codec/buffers.h"
#include "tenure/transport.h"

namespace tenure::wire {

// A frame with more elements is refused before they are allocated. Elements are envelopes,
// requests, replies, events and entries, including nested ones.
inline constexpr std::size_t kMaxElements = 65536;

// The first frame of each stream has one of these hellos. A member accepts every `protocol` version
// except 0.
struct PeerHello {
  std::uint32_t protocol = kWireProtocolVersion;
  std::string from_name;
  std::uint64_t from_incarnation = 0;
  std::string to_name;

  friend bool operator==(const PeerHello&, const PeerHello&) = default;
};
struct ClientHello {
  std::uint32_t protocol = kWireProtocolVersion;
  std::string label;
  std::string bearer_token = {};  // a secret

  friend bool operator==(const ClientHello&, const ClientHello&) = default;
};
struct ServerHello {
  std::uint32_t protocol = kWireProtocolVersion;
  std::string member_name;
  std::string leader_address;

  friend bool operator==(const ServerHello&, const ServerHello&) = default;
};

struct PeerFrame {
  std::optional<PeerHello> hello;
  // The member names in these envelopes are empty; the stream's hello has them. Messages that this
  // version does not know are left out, as if they had been lost.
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

// Append one element to a frame.
void AppendHello(const PeerHello& hello, std::string* frame);
void AppendHello(const ClientHello& hello, std::string* frame);
void AppendHello(const ServerHello& hello, std::string* frame);
void AppendEnvelope(const Envelope& envelope, std::string* frame);
void AppendRequest(const ClientRequest& request, std::string* frame);
void AppendReply(const ClientReply& reply, std::string* frame);
void AppendEvent(absl::string_view event, std::string* frame);

// kInvalidArgument: the frame is malformed. Close the connection, because the sender is broken or
// hostile. Strings take their memory from `buffers`, unless that is null.
absl::StatusOr<PeerFrame> ParsePeerFrame(absl::string_view bytes);
absl::StatusOr<ClientFrame> ParseClientFrame(absl::string_view bytes,
                                             codec::Buffers* buffers = nullptr);
absl::StatusOr<ServerFrame> ParseServerFrame(absl::string_view bytes,
                                             codec::Buffers* buffers = nullptr);

}  // namespace tenure::wire

#endif  // TENURE_TRANSPORT_WIRE_H_
