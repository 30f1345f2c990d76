// Writes records (fields.h) as the bytes that protobuf would write for their messages.
#ifndef TENURE_CODEC_ENCODER_H_
#define TENURE_CODEC_ENCODER_H_

#include <array>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <type_traits>
#include <variant>
#include <vector>

#include "absl/strings/string_view.h"
#include "codec/fields.h"

namespace tenure::codec {

// Encodes fields into a growing buffer. The first 256 bytes are stored inside the object, so a
// short record allocates nothing.
class Encoder {
 public:
  Encoder() {}  // not `= default`, which could zero `inline_`
  Encoder(const Encoder&) = delete;
  Encoder& operator=(const Encoder&) = delete;

  absl::string_view bytes() const { return {begin_, size()}; }

  template <typename... Fields>
  TENURE_INLINE void operator()(const Fields&... fields) {
    [[maybe_unused]] int number = 0;
    (Write(++number, fields), ...);
  }

  // Leaves out numbers that are zero and strings that are empty, as proto3 does.
  template <typename T>
  TENURE_INLINE void Write(int number, const T& field) {
    if constexpr (std::integral<T> || std::is_enum_v<T>) {
      if (field != T{}) WriteVarint(number, static_cast<std::uint64_t>(field));
    } else if constexpr (std::is_same_v<T, std::string>) {
      if (!field.empty()) WriteBytes(number, field);
    } else if constexpr (IsRecord<T>) {
      WriteRecord(number, field);
    } else if constexpr (IsWrapper<T>) {
      field.Write(*this, number);
    } else if constexpr (IsOneOf<T>) {
      WriteAlternative(field);
    } else if constexpr (std::integral<typename T::value_type>) {
      WritePacked(number, field, [this](auto value) { WritePackedValue(value); });
    } else if constexpr (IsRecord<typename T::value_type>) {
      for (const auto& each : field) WriteRecord(number, each);
    } else {
      for (const std::string& each : field) WriteBytes(number, each);
    }
  }

  TENURE_INLINE void WriteVarint(int number, std::uint64_t value) {
    to_ = Varint(WriteTag(number, kVarint), value);
  }
  TENURE_INLINE void WriteFixed(int number, std::uint64_t value) {
    if (value != 0) to_ = StoreWord(WriteTag(number, kFixed64), value) + sizeof value;
  }
  void WriteBytes(int number, absl::string_view bytes) {
    char* const content = Varint(WriteTag(number, kBytes, bytes.size()), bytes.size());
    to_ = content + bytes.size();
    if (!bytes.empty()) std::memcpy(content, bytes.data(), bytes.size());
  }
  // Writes `values` as a packed repeated field. `write` must write one element with
  // WritePackedValue().
  template <typename T, typename WriteElement>
  void WritePacked(int number, const std::vector<T>& values, WriteElement write) {
    if (values.empty()) return;
    const std::size_t start = BeginLength(number);
    for (const T& value : values) write(value);
    EndLength(start);
  }
  void WritePackedValue(std::uint64_t value) { to_ = Varint(EnsureRoom(0), value); }

 private:
  static constexpr std::size_t kHeadBytesMax = 15;  // the longest tag (5) plus varint (10)

  template <typename R>
  [[gnu::noinline]] void WriteRecord(int number, const R& record) {
    const std::size_t start = BeginLength(number);
    WithFields(record, *this);
    EndLength(start);
  }
  template <typename... Alternatives>
  void WriteAlternative(const std::variant<Alternatives...>& one) {
    std::visit(
        [&]<typename T>(const T& alternative) {
          if constexpr (IsRecord<T>) WriteRecord(kFields<T>.kNumber, alternative);
          if constexpr (IsOneOf<T>) WriteAlternative(alternative);
        },
        one);
  }

  // Reserves one byte for the length prefix, because most lengths are below 128.
  TENURE_INLINE std::size_t BeginLength(int number) {
    to_ = WriteTag(number, kBytes) + 1;
    return size();
  }
  TENURE_INLINE void EndLength(std::size_t start) {
    const std::size_t length = size() - start;
    if (length >= 0x80) return InsertLength(start, length);
    begin_[start - 1] = static_cast<char>(length);
  }
  [[gnu::noinline]] void InsertLength(std::size_t start, std::size_t length) {
    char head[kHeadBytesMax];
    const auto bytes = static_cast<std::size_t>(Varint(head, length) - head);
    to_ = EnsureRoom(0) + bytes - 1;
    std::memmove(begin_ + start - 1 + bytes, begin_ + start, length);
    std::memcpy(begin_ + start - 1, head, bytes);
  }

  // Writes a tag and returns its end. Ensures room there for a varint and `bytes` more bytes.
  TENURE_INLINE char* WriteTag(int number, WireType type, std::size_t bytes = 0) {
    return Varint(EnsureRoom(bytes), Tag(number, type));
  }
  TENURE_INLINE char* EnsureRoom(std::size_t bytes) {
    if (static_cast<std::size_t>(end_ - to_) < kHeadBytesMax + bytes) Grow(kHeadBytesMax + bytes);
    return to_;
  }
  [[gnu::noinline]] void Grow(std::size_t bytes) {
    const std::size_t used = size();
    const std::size_t capacity = 2 * used + bytes + inline_.size();
    auto larger = std::make_unique_for_overwrite<char[]>(capacity);
    std::memcpy(larger.get(), begin_, used);
    heap_ = std::move(larger);
    begin_ = heap_.get();
    to_ = begin_ + used;
    end_ = begin_ + capacity;
  }
  std::size_t size() const { return static_cast<std::size_t>(to_ - begin_); }

  // Writes `value` as a varint at `to`, which must have room for ten bytes. Returns the varint's
  // end.
  TENURE_INLINE static char* Varint(char* to, std::uint64_t value) {
    if (value >= 0x80) return LongVarint(to, value);
    *to = static_cast<char>(value);
    return to + 1;
  }
  // Writes a varint of more than one byte, with fast paths for the common sizes. Sequence numbers
  // take two or three bytes. Session ids, tokens and revisions take eight, which are encoded as one
  // 64-bit word.
  [[gnu::noinline]] static char* LongVarint(char* to, std::uint64_t value) {
    // Two or three bytes. Adding the upper bits to the value shifts them left by one, which makes
    // room for a continuation bit.
    if (value >> 21 == 0) {
      const std::uint64_t two = (value + (value & ~std::uint64_t{0x7f})) | 0x80;
      if (value >> 14 == 0) return StoreWord(to, two) + 2;
      return StoreWord(to, (two + (two & ~std::uint64_t{0x7fff})) | 0x8000) + 3;
    }
    // Spreads 56 bits into 2 groups of 28, then 4 of 14, then 8 of 7: the reverse of
    // Input::LongVarint(). Adding 3 * x to x shifts it left by two, and adding x by one.
    std::uint64_t word = (value & 0x0fff'ffff) | (value << 4 & 0x0fff'ffff'0000'0000);
    word += (word & 0x0fff'c000'0fff'c000) * 3;
    word += word & 0x3f80'3f80'3f80'3f80;
    if (value >> 56 != 0) {
      // Nine or ten bytes. The value's top bit is also the ninth byte's continuation bit.
      StoreWord(to, word | kContinuationBits);
      to[8] = static_cast<char>(value >> 56);
      to[9] = 1;
      return to + 9 + (value >> 63);
    }
    // Sets the continuation bit in each used byte but the last.
    const int unused_bytes = std::countl_zero(word) / 8;
    return StoreWord(to, word | kContinuationBits >> (8 * unused_bytes + 8)) + sizeof word -
           unused_bytes;
  }
  static char* StoreWord(char* to, std::uint64_t word) {
    word = LittleEndian(word);
    std::memcpy(to, &word, sizeof word);
    return to;
  }

  std::array<char, 256> inline_;
  std::unique_ptr<char[]> heap_;
  char* begin_ = inline_.data();
  char* to_ = begin_;
  char* end_ = begin_ + inline_.size();
};

// Appends the fields of `record` to `bytes`.
template <typename R>
void Append(const R& record, std::string* bytes) {
  Encoder encoder;
  WithFields(record, encoder);
  bytes->append(encoder.bytes().data(), encoder.bytes().size());
}
template <typename R>
std::string Encode(const R& record) {
  std::string bytes;
  Append(record, &bytes);
  return bytes;
}

// Appends a record or bytes to `message`, as its field with that number.
template <typename T>
void AppendField(int number, const T& field, std::string* message) {
  Encoder encoder;
  if constexpr (IsRecord<T>) {
    encoder.Write(number, field);
  } else {
    encoder.WriteBytes(number, field);
  }
  message->append(encoder.bytes().data(), encoder.bytes().size());
}

// Encodes a message whose only field is `record`, as an alternative of a oneof.
template <typename R>
std::string EncodeAlternative(const R& record, int number = kFields<R>.kNumber) {
  std::string message;
  AppendField(number, record, &message);
  return message;
}

}  // namespace tenure::codec

#endif  // TENURE_CODEC_ENCODER_H_
