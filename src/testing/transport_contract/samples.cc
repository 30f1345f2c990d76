#include "testing/transport_contract/samples.h"

#include <cstdint>
#include <memory>
#include <variant>

#include "base/require.h"
#include "tenure/wire.h"

namespace tenure::for_testing::transport_contract {
namespace {

// Needs all 64 bits, so a narrower integer or a double changes it.
constexpr std::uint64_t kWide = 0xf123456789abcdef;
constexpr std::int64_t kWideNs = 0x7123456789abcdef;

raft::Payload SamplePayload(std::size_t size) {
  return std::make_shared<const std::string>(SampleBytes(size));
}

std::shared_ptr<const raft::Configuration> SampleConfiguration() {
  return std::make_shared<const raft::Configuration>(
      raft::Configuration{{{{"v1", kWide}, "v1:1"}, {{"v2", 2}, "v2:2"}},
                          {{{"o", 3}, "o:3"}},
                          {{{"l", 4}, "l:4"}},
                          {{kSampleCluster, 5, 6}}});
}

}  // namespace

std::string SampleBytes(std::size_t size) {
  // The period is prime, so blocks of a power of two that change places are noticed.
  constexpr int kPeriod = 257;
  std::string bytes;
  for (int i = 0; i < kPeriod; ++i) bytes.push_back(static_cast<char>(255 - i));
  while (bytes.size() < size) bytes += bytes;
  bytes.resize(size);
  return bytes;
}

PeerBody SampleAppend(std::size_t payload_bytes) {
  return raft::Message(raft::AppendRequest{
      .term = 1, .entries = {{1, 1, raft::EntryKind::kCommands, 1, SamplePayload(payload_bytes)}}});
}

// The fields are given in their order, without names. Neighbours differ where their type allows.
std::vector<Sample> SampleBodies() {
  using raft::EntryKind;
  using raft::Message;
  const MemberId who = {"who", kWide};
  const raft::Entry first = {
      1, 2, EntryKind::kConfiguration, kWideNs, SamplePayload(9), SampleConfiguration()};
  const std::vector<raft::Entry> entries = {first,
                                            {2, 3, EntryKind::kNoOp, 4},
                                            {3, 4, EntryKind::kCommands, 5, SamplePayload(300)},
                                            {4, 5, EntryKind::kVersion, 6, SamplePayload(1)}};
  const raft::SnapshotInfo snapshot = {1, 2, kWideNs, SampleConfiguration(), 3};
  const ServerMessage message = {SampleReplies(), {SampleBytes(300), "event"}};
  std::vector<Sample> samples = {
      {"VoteRequest", Message(raft::VoteRequest{kWide, true, 2, 3, true, kWideNs})},
      {"VoteResponse", Message(raft::VoteResponse{kWide, 2, true, true, kWideNs, 3, 4})},
      {"AppendRequest", Message(raft::AppendRequest{kWide, 2, 3, entries, 4, 5, 6, 7, 8, 9, 10})},
      {"AppendResponse", Message(raft::AppendResponse{kWide, true, 2, 3, 4, 5, 6, 7, 8, 9, 10})},
      {"TimeoutNow", Message(raft::TimeoutNow{kWide, 2, 3})},
      {"SnapshotRequest",
       Message(raft::SnapshotRequest{kWide, snapshot, 4, SamplePayload(300), 5})},
      {"SnapshotResponse", Message(raft::SnapshotResponse{kWide, 2, 3, 4})},
      {"Hello",
       Handshake(Hello{true, true, true, 1, kWide, true, 2, 3, true, true, 4, 5, true, "a:6", 7})},
      {"BootstrapPropose", Handshake(BootstrapPropose{kSampleCluster, first, true, true})},
      {"BootstrapAccept", Handshake(BootstrapAccept{kSampleCluster, 1})},
      {"BootstrapStart", Handshake(BootstrapStart{kSampleCluster, 2})},
      {"LostQuery", Handshake(LostQuery{who})},
      {"Lost", Handshake(Lost{who})},
      {"NotAMember", Handshake(NotAMember{"reason", true, true, kWide})},
      {"AttestationQuery", Handshake(AttestationQuery{kWide})},
      {"Attestation", Handshake(Attestation{{who, 1, {"vote", 2}, 3, 4, 5}, 6})},
      {"ForwardedRequests", Forward(ForwardedRequests{kWide, SampleRequests()})},
      {"ForwardedReplies", Forward(ForwardedReplies{kWide, message, 2})},
      {"ForwardClosed", Forward(ForwardClosed{kWide})}};
  Require(samples.size() == std::variant_size_v<Message> + std::variant_size_v<Handshake> +
                                std::variant_size_v<Forward>,
          "each kind of message has a sample");
  return samples;
}

std::vector<ClientRequest> SampleRequests() {
  std::vector<ClientRequest> requests;
  for (std::uint64_t kind = 0; kind <= static_cast<std::uint64_t>(kLastRequestKind); ++kind) {
    requests.push_back({kind, static_cast<RequestKind>(kind), kind % 2 == 0, SampleBytes(50 * kind),
                        kWide, 2, kind % 2 == 1, InstanceKey{kWide, 3}, "client"});
  }
  return requests;
}

std::vector<ClientReply> SampleReplies() {
  const std::shared_ptr<const raft::Configuration> members = SampleConfiguration();
  std::vector<ClientReply> replies = {
      {.id = 0,
       .reply = SampleBytes(300),
       .view = std::make_shared<const ClusterView>(ClusterView{
           "member", "leader", "l:1", kSampleCluster, members->line, members->voters, kWide})}};
  for (std::uint64_t code = 1; code <= static_cast<std::uint64_t>(Refusal::kDenied); ++code)
    replies.push_back({code, static_cast<Refusal>(code), "message", "l:1"});
  replies.push_back({.id = 50, .refusal = Refusal::kOverloaded, .busy = Busy::kQueueFull});
  return replies;
}

std::pair<std::size_t, std::size_t> KindOfBody(const PeerBody& body) {
  return {body.index(), std::visit([](const auto& group) { return group.index(); }, body)};
}

std::string Contents(const Envelope& envelope) {
  std::string bytes = envelope.to.name + '/';
  wire::AppendEnvelope({.cluster = envelope.cluster, .to = envelope.to, .body = envelope.body},
                       &bytes);
  return bytes;
}

std::string Contents(const ClientRequest& request) {
  std::string bytes;
  wire::AppendRequest(request, &bytes);
  return bytes;
}

std::string Contents(const ClientReply& reply) {
  std::string bytes;
  wire::AppendReply(reply, &bytes);
  return bytes;
}

}  // namespace tenure::for_testing::transport_contract
