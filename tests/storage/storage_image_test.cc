// Tests the encoding of tenure/storage_image.h, also against protobuf's code for storage.proto.
#include "tenure/storage_image.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "tenure/v1/storage.pb.h"
#include "tests/storage/fixture.h"
#include "tests/support/status.h"

namespace tenure {
namespace {

template <typename Message>
std::string BytesOfText(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message.SerializeAsString();
}

std::string EncodeBatches(const std::vector<raft::WriteBatch>& batches) {
  std::string bytes;
  for (const raft::WriteBatch& batch : batches) AppendBatch(batch, &bytes);
  return bytes;
}

TEST(StorageImageTest, BatchesEncodeAsProtobufDoesAndKeepEmptyPartsApartFromAbsentOnes) {
  raft::WriteBatch full = Piece(6, 7, "chunk");
  full.id = 1;
  full.hard_state = {2, {"n2", 3}};
  full.truncate_from = 4;
  full.entries = {EntryAt(4, 2)};
  full.trim_through = 5;
  full.snapshot = {.index = 6, .term = 8, .stamp_ns = 9, .bytes = 12};
  full.entered = {10, 11};
  full.attested = {{.who = {"n3", 13}, .applied = 14}};
  raft::WriteBatch empty_parts = Piece(0, 0, "");
  empty_parts.hard_state = raft::HardState();
  empty_parts.attested.emplace();
  const std::string bytes = BytesOfText<v1::StoredBatches>(R"(
      batches {
        id: 1 hard_state { term: 2 vote_name: "n2" vote_incarnation: 3 } truncate_from: 4
        entries { index: 4 term: 2 kind: 1 stamp_ns: 4000 payload: "xx" } trim_through: 5
        chunk { index: 6 offset: 7 data: "chunk" }
        snapshot { index: 6 term: 8 stamp_ns: 9 bytes: 12 } entered { high: 10 low: 11 }
        attested { attested { name: "n3" incarnation: 13 applied: 14 } } }
      batches { hard_state {} chunk { data: "" } attested {} }
      batches {}
      batches { forget: true })");
  EXPECT_EQ(EncodeBatches({full, empty_parts, {}, {.forget = true}}), bytes);
  EXPECT_EQ(EncodeBatches(ParseBatches(bytes).value()), bytes);
  EXPECT_EQ(StorageImage().Apply(ParseBatches(bytes).value().at(1)), absl::OkStatus());
}

TEST(StorageImageTest, ImageEncodesAsProtobufDoesAndKeepsAnUnfinishedSnapshot) {
  StorageImage image;
  ASSERT_OK(image.Open({"n1", 7}));
  raft::WriteBatch first = Entering(3);
  first.entries[0].configuration = std::make_shared<const raft::Configuration>();
  first.attested = std::vector{raft::Attested{.term = 4}};
  first.trim_through = 1;
  raft::WriteBatch complete = LastPiece(2, 1, 2, "c");
  complete.snapshot->configuration = nullptr;
  for (const raft::WriteBatch& batch : {first, Piece(2, 0, "ab"), complete, Piece(3, 0, "un")}) {
    ASSERT_OK(image.Apply(batch));
  }
  const std::string bytes = BytesOfText<v1::StoredImage>(R"(
      cluster { high: 1 low: 2 } name: "n1" incarnation: 7
      hard_state { term: 3 vote_name: "n2" vote_incarnation: 5 }
      trimmed_through: 1 trimmed_term: 1 trimmed_stamp_ns: 1000 trimmed_configuration {}
      entries { index: 2 term: 1 kind: 1 stamp_ns: 2000 payload: "xx" }
      entries { index: 3 term: 1 kind: 1 stamp_ns: 3000 payload: "xx" }
      snapshot { index: 2 term: 1 stamp_ns: 2000 bytes: 3 } attested { term: 4 }
      snapshot_chunks { index: 2 data: "" } snapshot_chunks { index: 2 data: "ab" }
      snapshot_chunks { index: 2 offset: 2 data: "c" }
      unfinished_chunks { index: 3 data: "" } unfinished_chunks { index: 3 data: "un" })");
  EXPECT_EQ(image.Encode(), bytes);
  StorageImage parsed = StorageImage::Parse(bytes).value();
  EXPECT_EQ(parsed.Encode(), bytes);
  ASSERT_OK(parsed.Apply(LastPiece(3, 1, 2, "done")));
  EXPECT_EQ(*parsed.ReadSnapshot(3, 0).value(), "un");
}

TEST(StorageImageTest, CopyIsIndependentOfTheOriginal) {
  StorageImage image;
  ASSERT_OK(image.Apply(Entering(1)));
  const StorageImage copy = image;
  ASSERT_OK(image.Apply({.forget = true}));
  EXPECT_OK(copy.Read(1, 1, 0));
}

TEST(StorageImageTest, EntryEncodesAsProtobufDoes) {
  const std::string bytes =
      BytesOfText<v1::Entry>("index: 4 term: 2 kind: 1 stamp_ns: 4000 payload: 'xx'");
  EXPECT_EQ(EncodeLogEntry(EntryAt(4, 2)), bytes);
  EXPECT_EQ(EncodeLogEntry(ParseLogEntry(bytes).value()), bytes);
}

TEST(StorageImageTest, BytesThatAreCutShortOrHaveAnUnknownKindOfEntryAreDataLoss) {
  const std::string cut = "\x0a\x05x";
  EXPECT_TRUE(absl::IsDataLoss(ParseLogEntry(cut).status()));
  EXPECT_TRUE(absl::IsDataLoss(ParseBatches(cut).status()));
  EXPECT_TRUE(absl::IsDataLoss(StorageImage::Parse(cut).status()));
  EXPECT_TRUE(absl::IsDataLoss(ParseLogEntry(BytesOfText<v1::Entry>("kind: 256")).status()));
  EXPECT_TRUE(absl::IsDataLoss(
      ParseBatches(BytesOfText<v1::StoredBatches>("batches { entries { kind: 99 } }")).status()));
}

TEST(StorageImageTest, InconsistentImageIsDataLoss) {
  for (const char* text :
       {"entries { index: 1 kind: 99 }", "entries { index: 2 }", "snapshot { index: 1 bytes: 1 }",
        "snapshot_chunks { index: 1 data: 'a' }", "unfinished_chunks { offset: 1 data: 'a' }"}) {
    EXPECT_TRUE(absl::IsDataLoss(StorageImage::Parse(BytesOfText<v1::StoredImage>(text)).status()))
        << text;
  }
}

}  // namespace
}  // namespace tenure
