// Frames survive a round trip and agree with the schema. Malformed input does not crash the parser.
#include "tenure/wire.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "codec/encoder.h"
#include "tenure/v1/client.pb.h"
#include "tenure/v1/peer.pb.h"
#include "tests/support/status.h"

namespace tenure::wire {
namespace {

using ::testing::SizeIs;

raft::Entry CommandsEntry(Index index, std::string payload) {
  return {.index = index,
          .term = 7,
          .kind = raft::EntryKind::kCommands,
          .stamp_ns = 1'234'567'890'123,
          .payload = std::make_shared<const std::string>(std::move(payload))};
}

raft::Entry ConfigurationEntry() {
  const raft::Configuration configuration = {
      .voters = {{{"n1", 11}, "127.0.0.1:1", raft::Server::Medium::kDisk},
                 {{"n2", 0xffffffffffffffff}, "[::1]:2"}},
      .voters_outgoing = {{{"n0", 9}, ""}},
      .learners = {{{"n4", 4}, "h:4"}}};
  return {.index = 1,
          .term = 1,
          .kind = raft::EntryKind::kConfiguration,
          .payload = std::make_shared<const std::string>("genesis"),
          .configuration = std::make_shared<const raft::Configuration>(configuration)};
}

raft::SnapshotRequest ChunkOfASnapshot() {
  raft::SnapshotRequest request;
  request.term = 7;
  request.snapshot.index = 6;
  request.snapshot.term = 5;
  request.snapshot.stamp_ns = 99;
  request.snapshot.configuration = ConfigurationEntry().configuration;
  request.snapshot.bytes = 1'000'000'000'000;
  request.offset = 5'000'000'000;
  request.data = std::make_shared<const std::string>("chunk");
  request.round = 3;
  return request;
}

// One message of each kind that members exchange, with non-default values in its fields.
std::vector<PeerBody> AllBodies() {
  const ClusterId id{0x0123456789abcdef, 0xfedcba9876543210};
  const ClientRequest request{.id = 5,
                              .kind = RequestKind::kListen,
                              .reserved = true,
                              .command = std::string("\0cmd", 4),
                              .session = 6,
                              .after = 7,
                              .forward = true,
                              .key = {8, 9}};
  const ClientReply reply{.id = 5,
                          .refusal = Refusal::kNotLeader,
                          .message = "no",
                          .leader_address = "h:1",
                          .reply = "r",
                          .view = std::make_shared<ClusterView>(ClusterView{
                              "n1", "n2", "h:2", id, {{id, 3, 4}}, {{{"n1", 5}, "h:1"}}, 6}),
                          .busy = Busy::kQuota};
  return {
      raft::Message(raft::VoteRequest{3, true, 4, 2, true, 5}),
      raft::Message(raft::VoteResponse{3, 2, true, true, 5, 6, 7}),
      raft::Message(raft::AppendRequest{
          .term = 7,
          .prev_index = 8,
          .prev_term = 6,
          .entries = {CommandsEntry(9, "a"), CommandsEntry(10, ""), ConfigurationEntry()},
          .commit = 8,
          .round = 1'000'000,
          .trim_through = 2,
          .transfer = 4,
          .durable = 10,
          .patience_ns = 600'000'000,
          .time_ns = 700'000'000,
          .without_lease = true,
          .commit_if_stored = 9,
          .offer_ticket = 11}),
      raft::Message(raft::AppendResponse{7, true, 10, 6, 8, 9, 1'000'000, 4, 5, 6, 7, true, 11}),
      raft::Message(raft::TimeoutNow{7, 4, 6}),
      raft::Message(ChunkOfASnapshot()),
      raft::Message(raft::SnapshotResponse{7, 6, 5'000'000'005, 3}),
      Handshake(Hello{true,
                      true,
                      true,
                      12,
                      0xabcdef,
                      true,
                      2,
                      13,
                      true,
                      true,
                      14,
                      15,
                      true,
                      "h:1",
                      16,
                      {},
                      17,
                      18,
                      true}),
      Handshake(Hello{.unlinked = {"n2", "n3"}}),
      Handshake(Hello{.newer_logs = {{"n4", "h:4", 2, 9, true}, {"n5", "h:5", 1, 8}}}),
      Handshake(BootstrapPropose{id, ConfigurationEntry(), true}),
      Handshake(BootstrapAccept{id, 3}),
      Handshake(BootstrapStart{id, 4}),
      Handshake(LostQuery{{"n1", 77}}),
      Handshake(Lost{{"n2", 78}}),
      Handshake(NotAMember{"gone", true, true, 7, true, true, true}),
      Handshake(AttestationQuery{8}),
      Handshake(Attestation{
          {{"n1", 7}, 3, {"n2", 9}, 12, 2, 11}, 8, ConfigurationEntry().configuration, 4, 5}),
      Forward(ForwardedRequests{42, {request, request}, 7, 6}),
      Forward(ForwardedReplies{43, {{reply, reply}, {"event", ""}}, 12}),
      Forward(ForwardClosed{44}),
  };
}

Envelope MakeEnvelope(PeerBody body) {
  return {.cluster = {1, 2}, .from = {"", 3}, .to = {"", 4}, .body = std::move(body)};
}

std::string Encode(const PeerBody& body) {
  std::string frame;
  AppendEnvelope(MakeEnvelope(body), &frame);
  return frame;
}

TEST(Wire, EveryKindOfEnvelopeRoundTrips) {
  for (const PeerBody& body : AllBodies()) {
    const std::string bytes = Encode(body);
    const auto frame = ParsePeerFrame(bytes);
    ASSERT_OK(frame);
    ASSERT_THAT(frame->envelopes, SizeIs(1));
    const Envelope& envelope = frame->envelopes[0];
    EXPECT_EQ(envelope.cluster, (ClusterId{1, 2}));
    EXPECT_EQ(envelope.from.incarnation, 3u);
    EXPECT_EQ(envelope.to.incarnation, 4u);
    EXPECT_EQ(envelope.body.index(), body.index());
    EXPECT_EQ(Encode(envelope.body), bytes);  // no field is lost
  }
}

// Tenure's own codec writes the envelopes. Parsing and serializing them again with the code that
// protoc generates must give the same bytes.
TEST(Wire, EnvelopeBytesMatchThoseOfTheGeneratedProtobufCode) {
  for (const PeerBody& body : AllBodies()) {
    const std::string bytes = Encode(body);
    v1::PeerFrame frame;
    ASSERT_TRUE(frame.ParseFromString(bytes));
    ASSERT_EQ(frame.envelopes_size(), 1);
    EXPECT_NE(frame.envelopes(0).body_case(), v1::Envelope::BODY_NOT_SET);
    EXPECT_EQ(frame.SerializeAsString(), bytes) << frame.envelopes(0).body_case();
  }
}

TEST(Wire, LogEntriesRoundTripWithPayloadTimestampAndConfiguration) {
  const auto frame = ParsePeerFrame(Encode(AllBodies()[2]));
  ASSERT_OK(frame);
  const auto& append =
      std::get<raft::AppendRequest>(std::get<raft::Message>(frame->envelopes[0].body));
  ASSERT_THAT(append.entries, SizeIs(3));
  EXPECT_EQ(append.entries[0].index, 9u);
  EXPECT_EQ(append.entries[0].term, 7u);
  EXPECT_EQ(append.entries[0].stamp_ns, 1'234'567'890'123);
  EXPECT_EQ(*append.entries[0].payload, "a");
  EXPECT_EQ(append.entries[1].payload_bytes(), 0u);
  EXPECT_EQ(*append.entries[2].configuration, *ConfigurationEntry().configuration);
}

TEST(Wire, HellosRoundTrip) {
  std::string frame;
  const PeerHello peer{.from_name = "n1", .from_incarnation = 5, .to_name = "n2"};
  AppendHello(peer, &frame);
  EXPECT_EQ(ParsePeerFrame(frame)->hello, peer);
  frame.clear();
  const ClientHello client{.label = "h:1"};
  AppendHello(client, &frame);
  EXPECT_EQ(ParseClientFrame(frame)->hello, client);
  frame.clear();
  const ServerHello server{.member_name = "n1", .leader_address = "h:2"};
  AppendHello(server, &frame);
  EXPECT_EQ(ParseServerFrame(frame)->hello, server);
}

TEST(Wire, ClientFramesRoundTrip) {
  std::string bytes;
  for (std::uint64_t id = 1; id <= 5; ++id) {
    AppendRequest({.id = id,
                   .kind = static_cast<RequestKind>(id - 1),
                   .reserved = id == 2,
                   .command = "c",
                   .session = id * 1'000'000'007,
                   .after = id},
                  &bytes);
  }
  v1::ClientFrame schema;
  ASSERT_TRUE(schema.ParseFromString(bytes));
  EXPECT_EQ(schema.SerializeAsString(), bytes);
  const auto frame = ParseClientFrame(bytes);
  ASSERT_OK(frame);
  ASSERT_THAT(frame->requests, SizeIs(5));
  EXPECT_EQ(frame->requests[1].kind, RequestKind::kRead);
  EXPECT_TRUE(frame->requests[1].reserved);
  EXPECT_EQ(frame->requests[4].session, 5'000'000'035u);
}

TEST(Wire, ServerFramesRoundTrip) {
  std::string bytes;
  AppendReply({.id = 9,
               .refusal = Refusal::kUncertain,
               .message = "m",
               .leader_address = "a",
               .reply = "r"},
              &bytes);
  AppendEvent("e1", &bytes);
  v1::ServerFrame schema;
  ASSERT_TRUE(schema.ParseFromString(bytes));
  EXPECT_EQ(schema.SerializeAsString(), bytes);
  const auto frame = ParseServerFrame(bytes);
  ASSERT_OK(frame);
  ASSERT_THAT(frame->message.replies, SizeIs(1));
  EXPECT_EQ(frame->message.replies[0].refusal, Refusal::kUncertain);
  EXPECT_EQ(frame->message.replies[0].reply, "r");
  EXPECT_EQ(frame->message.events, std::vector<std::string>{"e1"});
}

TEST(Wire, DeniedRefusalIsSentAsInvalidWithAFlag) {
  std::string bytes;
  AppendReply({.id = 9, .refusal = Refusal::kDenied}, &bytes);
  v1::ServerFrame schema;
  ASSERT_TRUE(schema.ParseFromString(bytes));
  EXPECT_EQ(schema.SerializeAsString(), bytes);
  EXPECT_EQ(schema.replies(0).refusal(), static_cast<std::uint32_t>(Refusal::kInvalid));
  EXPECT_EQ(ParseServerFrame(bytes)->message.replies.at(0).refusal, Refusal::kDenied);
}

TEST(Wire, ElementsFromALaterVersionAreSkippedOrMarkedUnknown) {
  v1::ClientFrame client;
  client.add_requests()->set_kind(256);  // truncated to a byte, this would be kind 0
  EXPECT_EQ(ParseClientFrame(client.SerializeAsString())->requests[0].kind, kUnknownKind);

  // An envelope whose body has the unknown field number 60, followed by a known envelope.
  std::string bytes("\x12\x03\xe2\x03\x00", 5);
  bytes += Encode(Forward(ForwardClosed{1}));
  const auto frame = ParsePeerFrame(bytes);
  ASSERT_OK(frame);
  EXPECT_THAT(frame->envelopes, SizeIs(1));

  v1::PeerFrame peer;
  peer.add_envelopes()->mutable_append_request()->add_entries()->set_kind(9);
  EXPECT_THAT(ParsePeerFrame(peer.SerializeAsString())->envelopes, SizeIs(0));
}

TEST(Wire, ConfigurationEntryWithoutConfigurationFailsToParse) {
  v1::PeerFrame frame;
  frame.add_envelopes()->mutable_append_request()->add_entries()->set_kind(2);
  EXPECT_FALSE(ParsePeerFrame(frame.SerializeAsString()).ok());
}

// X2: the number of elements needs a limit of its own, because an empty request takes two bytes in
// a frame, but about a hundred bytes in memory.
TEST(Wire, X2_FrameWithTooManyElementsOrAnOversizedLengthFailsToParse) {
  std::string bytes;
  for (std::size_t i = 0; i <= kMaxElements; ++i) bytes.append("\x12\x00", 2);
  EXPECT_FALSE(ParseClientFrame(bytes).ok());
  EXPECT_FALSE(ParseServerFrame(bytes).ok());
  EXPECT_FALSE(ParsePeerFrame(bytes).ok());
  // A length field that exceeds the frame.
  EXPECT_FALSE(ParseClientFrame(std::string("\x12\xff\xff\xff\xff\x07", 6)).ok());
}

// X2: the limit kMaxElements also applies to elements that are spread over nested messages.
TEST(Wire, X2_ElementLimitCountsAllNestedMessagesOfAFrameTogether) {
  const std::size_t half = kMaxElements / 2 + 1;
  std::string elements;
  for (std::size_t i = 0; i < half; ++i) elements.append("\x12\x00", 2);
  const auto nested = [](int kind, const std::string& body, int times) {
    std::string envelope;
    codec::AppendField(kind, body, &envelope);
    std::string frame;
    for (int i = 0; i < times; ++i) codec::AppendField(2, envelope, &frame);
    return ParsePeerFrame(frame).ok();
  };
  std::string replies;
  codec::AppendField(2, elements, &replies);
  EXPECT_TRUE(nested(v1::Envelope::kForwardedRepliesFieldNumber, replies, 1));
  EXPECT_FALSE(nested(v1::Envelope::kForwardedRepliesFieldNumber, replies, 2));
  EXPECT_TRUE(nested(v1::Envelope::kForwardedRequestsFieldNumber, elements, 1));
  EXPECT_FALSE(nested(v1::Envelope::kForwardedRequestsFieldNumber, elements, 2));
  std::string entries;
  for (std::size_t i = 0; i < half; ++i) entries.append("\x22\x00", 2);
  EXPECT_TRUE(nested(v1::Envelope::kAppendRequestFieldNumber, entries, 1));
  EXPECT_FALSE(nested(v1::Envelope::kAppendRequestFieldNumber, entries, 2));
  // The limit also covers the list of servers in a snapshot's configuration.
  std::string servers;
  for (std::size_t i = 0; i < (64 << 10); ++i) servers.append("\x0a\x00", 2);
  std::string info, snapshot;
  codec::AppendField(4, servers, &info);
  codec::AppendField(2, info, &snapshot);
  EXPECT_FALSE(nested(v1::Envelope::kSnapshotRequestFieldNumber, snapshot, 1));
}

TEST(Wire, TruncatedFramesNeverCrashTheParser) {
  for (const PeerBody& body : AllBodies()) {
    const std::string bytes = Encode(body);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      (void)ParsePeerFrame(bytes.substr(0, size));
      (void)ParseClientFrame(bytes.substr(0, size));
      (void)ParseServerFrame(bytes.substr(0, size));
    }
  }
}

TEST(Wire, RandomlyCorruptedFramesNeverCrashTheParser) {
  std::mt19937 random(20);
  const auto upto = [&](std::size_t n) { return random() % n; };
  const std::vector<PeerBody> bodies = AllBodies();
  for (int round = 0; round < 20'000; ++round) {
    std::string bytes = Encode(bodies[upto(bodies.size())]) + Encode(bodies[upto(bodies.size())]);
    for (std::size_t change = 0; change <= upto(6); ++change) {
      bytes[upto(bytes.size())] = static_cast<char>(random());
      if (upto(4) == 0) bytes.erase(upto(bytes.size()), upto(5));
      if (bytes.empty()) break;
    }
    const auto frame = ParsePeerFrame(bytes);
    if (frame.ok()) {  // encoding a successfully parsed envelope must not crash either
      for (const Envelope& envelope : frame->envelopes) (void)Encode(envelope.body);
    }
    (void)ParseClientFrame(bytes);
    (void)ParseServerFrame(bytes);
  }
}

}  // namespace
}  // namespace tenure::wire
