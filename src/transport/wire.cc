#include "tenure/wire.h"

#include <algorithm>
#include <memory>
#include <variant>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "base/in_place.h"
#include "codec/decoder.h"
#include "codec/encoder.h"
#include "transport/fields.h"

namespace tenure::wire {
namespace {

// The protobuf field numbers of frames.
constexpr int kHello = 1;
constexpr int kElement = 2;  // an envelope, a request or a reply
constexpr int kEvent = 3;

template <typename Frame>
absl::StatusOr<Frame> Parse(absl::string_view bytes, absl::string_view error,
                            BufferPool* buffers = nullptr) {
  absl::StatusOr<Frame> frame(kInPlace);
  if (!codec::Decode(bytes, *frame, kMaxElements, buffers).well_formed)
    frame = absl::InvalidArgumentError(error);
  return frame;
}

absl::Span<const raft::Entry> EntriesIn(const Envelope& envelope) {
  const auto* append = std::get_if<raft::AppendRequest>(std::get_if<raft::Message>(&envelope.body));
  if (append != nullptr) return append->entries;
  const auto* propose = std::get_if<BootstrapPropose>(std::get_if<Handshake>(&envelope.body));
  if (propose != nullptr) return {&propose->first, 1};
  return {};
}

bool HasEntryOfLaterVersion(const Envelope& envelope) {
  const absl::Span<const raft::Entry> entries = EntriesIn(envelope);
  return std::ranges::any_of(
      entries, [](const raft::Entry& entry) { return entry.kind > raft::kLastEntryKind; });
}

}  // namespace

bool IsAnswer(const PeerBody& body) {
  if (const auto* message = std::get_if<raft::Message>(&body)) {
    return std::holds_alternative<raft::AppendResponse>(*message) ||
           std::holds_alternative<raft::VoteResponse>(*message) ||
           std::holds_alternative<raft::SnapshotResponse>(*message);
  }
  if (const auto* handshake = std::get_if<Handshake>(&body)) {
    // This member's own stream to that name leads to the other process.
    if (const auto* notice = std::get_if<NotAMember>(handshake)) return notice->name_taken;
    return std::holds_alternative<Attestation>(*handshake);
  }
  const auto* forward = std::get_if<Forward>(&body);
  return forward != nullptr && std::holds_alternative<ForwardedReplies>(*forward);
}

void AppendHello(const PeerHello& hello, std::string* frame) {
  codec::AppendField(kHello, hello, frame);
}
void AppendHello(const ClientHello& hello, std::string* frame) {
  codec::AppendField(kHello, hello, frame);
}
void AppendHello(const ServerHello& hello, std::string* frame) {
  codec::AppendField(kHello, hello, frame);
}
void AppendEnvelope(const Envelope& envelope, std::string* frame) {
  codec::AppendField(kElement, envelope, frame);
}
void AppendRequest(const ClientRequest& request, std::string* frame) {
  codec::AppendField(kElement, request, frame);
}
void AppendReply(const ClientReply& reply, std::string* frame) {
  codec::AppendField(kElement, reply, frame);
}
void AppendEvent(absl::string_view event, std::string* frame) {
  codec::AppendField(kEvent, event, frame);
}

absl::StatusOr<PeerFrame> ParsePeerFrame(absl::string_view bytes) {
  constexpr absl::string_view kMalformed = "malformed peer frame";
  absl::StatusOr<PeerFrame> frame = Parse<PeerFrame>(bytes, kMalformed);
  if (!frame.ok()) return frame;
  std::erase_if(frame->envelopes, HasEntryOfLaterVersion);
  for (Envelope& envelope : frame->envelopes) {
    for (const raft::Entry& entry : EntriesIn(envelope)) {
      // An entry must have a configuration if and only if its kind is kConfiguration.
      if ((entry.kind == raft::EntryKind::kConfiguration) != (entry.configuration != nullptr)) {
        return absl::InvalidArgumentError(kMalformed);
      }
    }
    // An empty snapshot chunk has no `data` field on the wire, and is decoded as null. Replaces
    // that with an empty string.
    auto* chunk = std::get_if<raft::SnapshotRequest>(std::get_if<raft::Message>(&envelope.body));
    if (chunk != nullptr && chunk->data == nullptr) chunk->data = std::make_shared<std::string>();
  }
  return frame;
}

absl::StatusOr<ClientFrame> ParseClientFrame(absl::string_view bytes, BufferPool* buffers) {
  return Parse<ClientFrame>(bytes, "malformed client frame", buffers);
}

absl::StatusOr<ServerFrame> ParseServerFrame(absl::string_view bytes, BufferPool* buffers) {
  return Parse<ServerFrame>(bytes, "malformed server frame", buffers);
}

}  // namespace tenure::wire
