// Tests that the hand-written encoder stores the same bytes as protobuf does for log.proto and
// storage.proto. They must match, because 0.1.0 wrote its data with protobuf's generated code.
#include "storage/sqlite/format.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "google/protobuf/text_format.h"
#include "tenure/v1/log.pb.h"
#include "tenure/v1/storage.pb.h"
#include "tests/support/status.h"

namespace tenure::sqlite {
namespace {

template <typename Message>
std::string ProtobufBytes(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message.SerializeAsString();
}

constexpr char kConfigurationText[] = R"({
    voters { name: "n1" incarnation: 11 address: "a:1" } voters { name: "n2" }
    voters_outgoing { name: "n3" incarnation: 13 address: "c:3" }
    learners { name: "n4" incarnation: 14 address: "d:4" }
    line { cluster_high: 21 cluster_low: 22 term: 23 index: 24 } })";

std::shared_ptr<const raft::Configuration> FullConfiguration() {
  return std::make_shared<raft::Configuration>(
      raft::Configuration{.voters = {{{"n1", 11}, "a:1"}, {{"n2", 0}, ""}},
                          .voters_outgoing = {{{"n3", 13}, "c:3"}},
                          .learners = {{{"n4", 14}, "d:4"}},
                          .line = {{{21, 22}, 23, 24}}});
}

void ExpectEntryBytes(const raft::Entry& entry, const std::string& text) {
  const std::string bytes = ProtobufBytes<v1::Entry>(text);
  EXPECT_EQ(EncodeEntry(entry), bytes);
  const absl::StatusOr<raft::Entry> decoded = DecodeEntry(bytes);
  ASSERT_OK(decoded);
  EXPECT_EQ(EncodeEntry(*decoded), bytes);
}

void ExpectHeadBytes(const Head& head, const std::string& text) {
  const std::string record = EncodeHead(head);
  EXPECT_EQ(record.substr(kSealBytes + sizeof(Digest)), ProtobufBytes<v1::StoredHead>(text));
  const absl::StatusOr<Head> decoded = DecodeHead(record);
  ASSERT_OK(decoded);
  EXPECT_EQ(EncodeHead(*decoded), record);
}

TEST(SqliteFormatTest, EncodedEntryEqualsProtobufSerialization) {
  raft::Entry entry;
  entry.kind = {};
  ExpectEntryBytes(entry, "");
  entry.index = 1;
  entry.term = 300;
  entry.kind = raft::kLastEntryKind;
  entry.stamp_ns = -5;
  entry.payload = std::make_shared<const std::string>(200, 'p');
  entry.configuration = FullConfiguration();
  ExpectEntryBytes(entry, absl::StrCat("index: 1 term: 300 kind: ", static_cast<int>(entry.kind),
                                       " stamp_ns: -5 payload: '", *entry.payload,
                                       "' configuration ", kConfigurationText));
}

TEST(SqliteFormatTest, EncodedMetadataRowEqualsProtobufSerialization) {
  Head head;
  head.transaction = 1;
  head.trimmed_digest.fill('t');
  head.last_digest.fill('l');
  const std::string digests = "trimmed_digest: 'tttttttttttttttt' last_digest: 'llllllllllllllll' ";
  ExpectHeadBytes(head, digests);

  Recovered& held = head.held;
  held.cluster = {1, 2};
  held.self = {"n1", 4};
  held.hard_state = {5, {"n2", 7}};
  held.trimmed_through = 8;
  held.trimmed_term = 9;
  held.trimmed_stamp_ns = 10;
  held.trimmed_configuration = FullConfiguration();
  head.last_index = 13;
  held.snapshot = {
      .index = 31, .term = 32, .stamp_ns = 33, .configuration = FullConfiguration(), .bytes = 35};
  head.first_piece = 16;
  head.piece_count = 17;
  head.next_piece = 18;
  held.attested = {{.who = {"n2", 42},
                    .term = 43,
                    .vote = {"n3", 45},
                    .match_index = 46,
                    .match_term = 47,
                    .applied = 48},
                   {}};
  ExpectHeadBytes(
      head, absl::StrCat(digests, R"(
      cluster_high: 1 cluster_low: 2 name: "n1" incarnation: 4 term: 5 vote_name: "n2"
      vote_incarnation: 7 trimmed_through: 8 trimmed_term: 9 trimmed_stamp_ns: 10 last_index: 13
      first_piece: 16 piece_count: 17 next_piece: 18
      attested { name: "n2" incarnation: 42 term: 43 vote_name: "n3" vote_incarnation: 45
                 match_index: 46 match_term: 47 applied: 48 }
      attested {}
      trimmed_configuration )",
                         kConfigurationText,
                         " snapshot { index: 31 term: 32 stamp_ns: 33 bytes: 35 configuration ",
                         kConfigurationText, "}"));
}

TEST(SqliteFormatTest, ConfigurationTooLargeForNetworkMessageIsStillDecoded) {
  const std::string address(100'000, 'a');
  raft::Entry entry;
  entry.configuration =
      std::make_shared<raft::Configuration>(raft::Configuration{.voters = {{{"n1", 1}, address}}});
  const absl::StatusOr<raft::Entry> decoded = DecodeEntry(EncodeEntry(entry));
  ASSERT_OK(decoded);
  EXPECT_EQ(decoded->configuration->voters.at(0).address, address);
}

TEST(SqliteFormatTest, EntryOfUnknownKindOrCutShortIsDataLoss) {
  for (const int kind : {static_cast<int>(raft::kLastEntryKind) + 1, 256}) {
    EXPECT_TRUE(absl::IsDataLoss(
        DecodeEntry(ProtobufBytes<v1::Entry>(absl::StrCat("kind: ", kind))).status()))
        << kind;
  }
  EXPECT_TRUE(absl::IsDataLoss(
      DecodeEntry(ProtobufBytes<v1::Entry>("payload: 'abc'").substr(0, 4)).status()));
}

}  // namespace
}  // namespace tenure::sqlite
