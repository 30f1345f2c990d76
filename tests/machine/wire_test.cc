// Compares the codec with protobuf, by encoding and decoding every record with random contents.
#include <cstdint>
#include <limits>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "codec/decoder.h"
#include "codec/encoder.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/message.h"
#include "google/protobuf/unknown_field_set.h"
#include "gtest/gtest.h"
#include "machine/fields.h"
#include "tenure/v1/command.pb.h"
#include "tenure/v1/log.pb.h"
#include "tenure/v1/snapshot.pb.h"

namespace tenure::machine {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

// Fills fields with random contents: small values, large values, and often zero or empty.
class Filler {
 public:
  explicit Filler(std::uint64_t seed) : random_(seed) {}

  template <typename... Fields>
  void operator()(Fields&&... fields) {
    (Fill(fields), ...);
  }

  template <typename... Alternatives>
  void Choose(std::variant<Alternatives...>& one, std::size_t which) {
    std::size_t i = 0;
    ((i++ == which ? Fill(one.template emplace<Alternatives>()) : void()), ...);
  }

 private:
  std::uint64_t Number() {
    const std::uint64_t number = random_();
    return random_() % 4 == 0 ? 0 : number >> random_() % 64;
  }
  std::size_t Count() { return random_() % 3; }

  template <typename T>
  void Fill(T& field) {
    if constexpr (std::is_same_v<T, std::monostate> || std::is_same_v<T, codec::Reserved>) {
      return;
    } else if constexpr (codec::IsRecord<T>) {
      WithFields(field, *this);
    } else if constexpr (std::is_enum_v<T>) {
      field = static_cast<T>(random_() % 3);
    } else if constexpr (std::is_integral_v<T>) {
      field = static_cast<T>(Number());
    } else if constexpr (std::is_same_v<T, std::string>) {
      field.assign(random_() % 4 == 0 ? 0 : random_() % 200, static_cast<char>(random_()));
    } else if constexpr (requires { field.emplace_back(); }) {
      field.clear();
      for (std::size_t n = Count(); n > 0; --n) Fill(field.emplace_back());
    }  // otherwise a oneof, which Choose() fills
  }
  template <typename T>
  void Fill(codec::Fixed<T>& field) {
    Fill(field.value);
  }
  template <typename T>
  void Fill(codec::OneByDefault<T>& field) {
    field.value = Number() | 1;
  }
  template <typename T>
  void Fill(codec::AddedLater<T>& field) {
    Fill(field.value);
  }
  template <typename T>
  void Fill(codec::ClosedEnum<T>& field) {
    field.value = static_cast<T>(random_() % (static_cast<unsigned>(field.max) + 1));
  }
  template <typename T>
  void Fill(codec::OpenEnum<T>& field) {
    field.value = static_cast<T>(random_() % (static_cast<unsigned>(field.last) + 1));
  }
  template <typename T>
  void Fill(codec::IfRecorded<T>& field) {
    if (random_() % 2 == 0) return;
    Fill(field.value);
  }
  template <typename R>
  void Fill(codec::IfPresent<R>& field) {
    if (random_() % 3 == 0) return;
    auto& at = field.record.at;
    at = std::make_unique<typename std::remove_reference_t<decltype(at)>::element_type>();
    WithFields(field.record, *this);
  }
  template <typename T>
  void Fill(codec::Ranges<T>& field) {
    field.value.clear();
    for (std::size_t n = Count(); n > 0; --n) field.value.push_back({Number(), Number()});
  }
  template <typename T>
  void Fill(codec::Names<T>& field) {
    field.value.clear();
    for (std::size_t n = Count(); n > 0; --n) Fill(field.value.emplace_back().name);
  }
  template <typename T>
  void Fill(codec::Modes<T>& field) {
    for (auto& lock : field.value) lock.mode = static_cast<LockMode>(random_() % 3);
  }

  std::mt19937_64 random_;
};

// Adds the full names of the message's set fields to `seen`. Fails on an unknown field.
void Collect(const Message& message, std::set<std::string>* seen) {
  const google::protobuf::Reflection* reflection = message.GetReflection();
  EXPECT_TRUE(reflection->GetUnknownFields(message).empty()) << message.GetTypeName();
  std::vector<const FieldDescriptor*> fields;
  reflection->ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    seen->emplace(field->full_name());
    if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) continue;
    if (!field->is_repeated()) {
      Collect(reflection->GetMessage(message, field), seen);
      continue;
    }
    for (int i = 0; i < reflection->FieldSize(message, field); ++i) {
      Collect(reflection->GetRepeatedMessage(message, field, i), seen);
    }
  }
}
void Expect(const google::protobuf::Descriptor* descriptor, std::set<std::string>* fields) {
  for (int i = 0; i < descriptor->field_count(); ++i) {
    const FieldDescriptor* field = descriptor->field(i);
    if (!fields->emplace(field->full_name()).second || field->message_type() == nullptr) continue;
    Expect(field->message_type(), fields);
  }
}

// Expects that `seen` has every field of the schema.
template <typename Schema>
void ExpectAll(const std::set<std::string>& seen) {
  std::set<std::string> expected;
  Expect(Schema::descriptor(), &expected);
  for (const std::string& name : expected) EXPECT_TRUE(seen.contains(name)) << name;
}

// Expects that the codec encodes `record` as protobuf encodes a `Schema`, and decodes it again.
template <typename Schema, typename R>
void ExpectMatchesSchema(const R& record, std::set<std::string>* seen) {
  const std::string bytes = codec::Encode(record);
  Schema message;
  ASSERT_TRUE(message.ParseFromString(bytes));
  Collect(message, seen);
  EXPECT_EQ(message.SerializeAsString(), bytes) << message.ShortDebugString();
  R back;
  const codec::Decoded decoded = codec::Decode(bytes, back);
  EXPECT_TRUE(decoded.well_formed) << message.ShortDebugString();
  EXPECT_FALSE(decoded.unknown) << message.ShortDebugString();
  EXPECT_EQ(codec::Encode(back), bytes) << message.ShortDebugString();
}

// Checks each alternative of the member `one_of` with many random contents.
template <typename Schema, typename R, typename Variant>
void AllAlternatives(Variant R::* one_of) {
  std::set<std::string> seen;
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    for (std::size_t i = 0; i < std::variant_size_v<typename Variant::variant>; ++i) {
      R record;
      Filler filler(seed * 1000 + i);
      WithFields(record, filler);
      filler.Choose(record.*one_of, i);
      ASSERT_NO_FATAL_FAILURE((ExpectMatchesSchema<Schema>(record, &seen)));
    }
  }
  ExpectAll<Schema>(seen);
}

TEST(Wire, CommandsEncodeToSameBytesAsProtobuf) {
  AllAlternatives<v1::Command>(&Command::operation);
}
TEST(Wire, RepliesEncodeToSameBytesAsProtobuf) { AllAlternatives<v1::Reply>(&Reply::result); }
TEST(Wire, EventsEncodeToSameBytesAsProtobuf) {
  AllAlternatives<v1::SessionEvent>(&SessionEvent::body);
}
TEST(Wire, PayloadsOfEntriesEncodeToSameBytesAsProtobuf) {
  std::set<std::string> seen;
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    Genesis genesis;
    WithFields(genesis, Filler(seed));
    ASSERT_NO_FATAL_FAILURE((ExpectMatchesSchema<v1::Genesis>(genesis, &seen)));
    VersionRaise raise;
    WithFields(raise, Filler(seed));
    ASSERT_NO_FATAL_FAILURE((ExpectMatchesSchema<v1::VersionRaise>(raise, &seen)));
    WallClockReading reading;
    WithFields(reading, Filler(seed));
    ASSERT_NO_FATAL_FAILURE((ExpectMatchesSchema<v1::WallClockReading>(reading, &seen)));
    KeyRoom room;
    WithFields(room, Filler(seed));
    ASSERT_NO_FATAL_FAILURE((ExpectMatchesSchema<v1::KeyRoom>(room, &seen)));
  }
  ExpectAll<v1::Genesis>(seen);
  ExpectAll<v1::VersionRaise>(seen);
  ExpectAll<v1::WallClockReading>(seen);
  ExpectAll<v1::KeyRoom>(seen);
}

// Each of these structs holds one snapshot record (`stored`), and the object that the record refers
// to, if any.
struct AHeader {
  Core core;
  StoredHeader stored{core};
};
struct ASession {
  SessionState state;
  StoredSession stored{state};
};
struct AWindow {
  StoredWindow stored;
};
struct ALock {
  Lock lock;
  StoredLock stored{lock};
};
struct AWait {
  Wait wait;
  StoredWait stored{wait};
};
struct AHistory {
  StoredHistoryLog stored;
};
struct AHistoryBlock {
  StoredHistoryBlock stored;
};
struct ATrailer {
  StoredTrailer stored;
};

template <typename Schema, typename Thing>
void ExpectStoredMatchesSchema() {
  std::set<std::string> seen;
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    Thing thing;
    WithFields(thing.stored, Filler(seed));
    const std::string bytes = codec::Encode(thing.stored);
    Schema message;
    ASSERT_TRUE(message.ParseFromString(bytes));
    Collect(message, &seen);
    EXPECT_EQ(message.SerializeAsString(), bytes) << message.ShortDebugString();
    Thing back;
    const codec::Decoded decoded = codec::Decode(bytes, back.stored);
    EXPECT_TRUE(decoded.well_formed) << message.ShortDebugString();
    EXPECT_FALSE(decoded.unknown) << message.ShortDebugString();
    EXPECT_EQ(codec::Encode(back.stored), bytes) << message.ShortDebugString();
  }
  ExpectAll<Schema>(seen);
}
TEST(Wire, SnapshotRecordsEncodeToSameBytesAsProtobuf) {
  ExpectStoredMatchesSchema<v1::SnapshotHeader, AHeader>();
  ExpectStoredMatchesSchema<v1::SnapshotSession, ASession>();
  ExpectStoredMatchesSchema<v1::SnapshotWindow, AWindow>();
  ExpectStoredMatchesSchema<v1::SnapshotLock, ALock>();
  ExpectStoredMatchesSchema<v1::SnapshotWait, AWait>();
  ExpectStoredMatchesSchema<v1::SnapshotHistory, AHistory>();
  ExpectStoredMatchesSchema<v1::SnapshotHistoryBlock, AHistoryBlock>();
  ExpectStoredMatchesSchema<v1::SnapshotTrailer, ATrailer>();
}

// The encoder stores whole words. A sanitizer reports one that reaches beyond the buffer.
TEST(Wire, VarintOfEachLengthFitsAtEachDistanceFromTheBuffersEnd) {
  for (int bits = 1; bits <= 64; ++bits) {
    const std::uint64_t value = ~std::uint64_t{0} >> (64 - bits);
    for (std::size_t gap = 0; gap < 40; ++gap) {
      // A long field makes the buffer grow to its size plus 271 bytes.
      const std::string grows(300, 'g'), fills(230 + gap, 'f');
      codec::Encoder encoder;
      encoder.WriteBytes(1, grows);
      encoder.WriteBytes(2, fills);
      encoder.WriteVarint(1 << 28, value);
      google::protobuf::UnknownFieldSet read;
      ASSERT_TRUE(read.ParseFromString(std::string(encoder.bytes())));
      ASSERT_EQ(read.field_count(), 3);
      ASSERT_EQ(read.field(2).varint(), value);
    }
  }
}

TEST(Wire, HalfARangeOfSeatsIsReported) {
  v1::SessionEvent message;
  SessionEvent event;
  for (const std::uint64_t number : {4, 2, 9}) message.mutable_lock_granted()->add_seats(number);
  EXPECT_TRUE(codec::Decode(message.SerializeAsString(), event).unknown);
  message.mutable_lock_granted()->add_seats(1);
  EXPECT_FALSE(codec::Decode(message.SerializeAsString(), event).unknown);
}

// Another program may reorder fields, leave lists unpacked, or repeat a field. As in protobuf, the
// last value of a singular field wins.
TEST(Wire, NonCanonicalEncodingIsDecodedAsByProtobuf) {
  // `acknowledged` is 7 and 8, unpacked. `sequence` is 1, then 5. `machine_version` comes last.
  const std::string bytes = std::string("\x38\x07\x38\x08\x28\x01\x28\x05\x92\x01\x00\x08\x01", 13);
  v1::Command expected;
  ASSERT_TRUE(expected.ParseFromString(bytes));
  Command command;
  const codec::Decoded decoded = codec::Decode(bytes, command);
  EXPECT_TRUE(decoded.well_formed);
  EXPECT_TRUE(decoded.has_alternative);
  EXPECT_FALSE(decoded.unknown);
  EXPECT_EQ(codec::Encode(command), expected.SerializeAsString());
  EXPECT_EQ(command.acknowledged, (std::vector<Sequence>{7, 8}));
  EXPECT_EQ(command.sequence, 5u);
}

// The codec must reject all bytes that protobuf rejects. If both accept the bytes, they must decode
// the same message.
TEST(Wire, DamagedBytesAreDecodedOrRejectedAsByProtobuf) {
  std::mt19937_64 random(7);
  int well_formed = 0;
  for (int i = 0; i < 40'000; ++i) {
    Command command;
    Filler filler(random());
    WithFields(command, filler);
    filler.Choose(command.operation, random() % std::variant_size_v<Operation::variant>);
    std::string bytes = codec::Encode(command);
    for (std::uint64_t n = 1 + random() % 3; n > 0 && !bytes.empty(); --n) {
      bytes[random() % std::min<std::size_t>(bytes.size(), 60)] = static_cast<char>(random());
    }
    v1::Command message;
    const bool parsed = message.ParseFromString(bytes);
    Command back;
    const codec::Decoded decoded = codec::Decode(bytes, back);
    // The two may disagree only by the codec rejecting more: it rejects protobuf's deprecated
    // groups, which no version of the schema has.
    if (parsed != decoded.well_formed) {
      EXPECT_FALSE(decoded.well_formed) << i;
      continue;
    }
    if (!parsed || decoded.unknown || !decoded.has_alternative) continue;
    ++well_formed;
    EXPECT_EQ(codec::Encode(back), message.SerializeAsString()) << i << message.ShortDebugString();
  }
  EXPECT_GT(well_formed, 1000);
}

}  // namespace
}  // namespace tenure::machine
