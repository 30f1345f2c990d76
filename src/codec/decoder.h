// Decodes records (fields.h) from untrusted bytes. As in protobuf, fields may come in any order.
#ifndef TENURE_CODEC_DECODER_H_
#define TENURE_CODEC_DECODER_H_

#include <algorithm>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <limits>
#include <string>
#include <type_traits>
#include <variant>

#include "absl/strings/string_view.h"
#include "codec/fields.h"
#include "tenure/buffer_pool.h"

namespace tenure::codec {

// A cursor over untrusted bytes. After a parse error, empty() and malformed() are both true.
class Input {
 public:
  explicit Input(absl::string_view bytes) : at_(bytes.data()), end_(at_ + bytes.size()) {}

  bool malformed() const { return malformed_; }
  std::uint64_t Fail() {
    malformed_ = true;
    at_ = end_;
    return 0;
  }
  bool empty() const { return at_ == end_; }
  std::size_t size() const { return static_cast<std::size_t>(end_ - at_); }

  // Reads the next field's tag. Returns 0 at the end of the input, or if the tag is malformed.
  TENURE_INLINE std::uint32_t NextTag() {
    if (empty()) return 0;
    // A one-byte tag is 8 to 127. As a signed char, a byte with the continuation bit is negative.
    if (static_cast<signed char>(*at_) >= 8) return static_cast<unsigned char>(*at_++);
    return static_cast<std::uint32_t>(Consume(LongTag(at_, end_)));
  }
  TENURE_INLINE std::uint64_t Varint() {
    // A byte without the continuation bit is the whole varint.
    if (at_ != end_ && static_cast<signed char>(*at_) >= 0) {
      return static_cast<unsigned char>(*at_++);
    }
    return Consume(LongVarint(at_, end_));
  }
  TENURE_INLINE std::uint64_t Fixed() {
    if (size() < 8) return Fail();
    const std::uint64_t word = LoadWord(at_);
    at_ += 8;
    return word;
  }
  TENURE_INLINE absl::string_view Bytes() {
    std::uint64_t length = Varint();
    if (length > size()) length = Fail();
    at_ += length;
    return {at_ - length, static_cast<std::size_t>(length)};
  }
  void Skip(std::uint32_t tag) {
    switch (tag & 7) {  // the low three bits are the wire type: see Tag()
      case kVarint:
        Varint();
        return;
      case kFixed64:
        Fixed();
        return;
      case kBytes:
        Bytes();
        return;
      case kFixed32:
        end_ - at_ < 4 ? static_cast<void>(Fail()) : static_cast<void>(at_ += 4);
        return;
      default:
        Fail();
    }
  }

 private:
  // A varint's value and end. Functions that are not inlined return this struct instead of changing
  // the Input, so that the compiler can keep the Input in registers.
  struct ParsedVarint {
    std::uint64_t value = 0;
    const char* end = nullptr;  // null: the varint is malformed
  };
  TENURE_INLINE std::uint64_t Consume(ParsedVarint number) {
    if (number.end == nullptr) return Fail();
    at_ = number.end;
    return number.value;
  }

  static std::uint64_t LoadWord(const char* at) {
    std::uint64_t word = 0;
    std::memcpy(&word, at, sizeof word);
    return LittleEndian(word);
  }
  [[gnu::noinline]] static ParsedVarint LongTag(const char* at, const char* end) {
    // Fast path for two-byte tags, which the alternatives of a oneof have. Only the first byte has
    // the continuation bit. The second is not 0, so the tag is at least 128.
    if (end - at >= 2 && static_cast<signed char>(at[0]) < 0 &&
        static_cast<signed char>(at[1]) > 0) {
      return {static_cast<std::uint64_t>((at[0] & 0x7f) | at[1] << 7), at + 2};
    }
    const ParsedVarint tag = VarintByBytes(at, end, 0, 0);
    // A tag is 8 to 2^32 - 1, because field numbers start at 1. One unsigned comparison checks both
    // bounds: a value below 8 wraps around.
    return tag.value - 8 > 0xffff'ffff - 8 ? ParsedVarint() : tag;
  }
  // Reads a varint of more than one byte. Sequence numbers have two or three bytes. Session ids,
  // tokens and revisions have eight, which are decoded as one word. Each byte holds 7 bits of the
  // value, lowest first. Its top bit is the continuation bit: set if another byte follows.
  [[gnu::noinline]] static ParsedVarint LongVarint(const char* at, const char* end) {
    if (end - at < 8) return VarintByBytes(at, end, 0, 0);
    std::uint64_t word = LoadWord(at);
    // Two or three bytes: the second or the third byte has no continuation bit. Shifting byte n
    // right by n bits, counted from 0, closes the gaps that the continuation bits leave.
    if ((word & 0x80'8000) != 0x80'8000) {
      const std::uint64_t two = (word & 0x7f) | (word >> 1 & 0x3f80);
      return (word & 0x8000) == 0 ? ParsedVarint{two, at + 2}
                                  : ParsedVarint{two | (word >> 2 & 0x1f'c000), at + 3};
    }
    // `ends` has one bit for each byte without a continuation bit. Its lowest bit marks the
    // varint's last byte.
    const std::uint64_t ends = ~word & kContinuationBits;
    // The mask covers all bits up to that lowest bit, or all 64 if `ends` is 0. So this clears the
    // bytes after the varint.
    word &= ends ^ (ends - 1);
    // Three steps join neighbouring groups of bits. First, 8 groups of 7 bits become 4 of 14.
    word = (word & 0x007f'007f'007f'007f) | (word >> 1 & 0x3f80'3f80'3f80'3f80);
    // Then 2 groups of 28 bits. Each upper group x has to move down two bits: x - 3 * (x / 4).
    word -= (word >> 2 & 0x0fff'c000'0fff'c000) * 3;
    // Then one group of 56 bits.
    word = (word & 0xffff'ffff) | word >> 32 << 28;
    // A varint of nine or ten bytes continues after the word.
    if (ends == 0) return VarintByBytes(at + 8, end, word, 56);
    return {word, at + std::countr_zero(ends) / 8 + 1};
  }
  // Reads the rest of a varint, byte by byte. `value` holds the `bits` lowest bits, which were read
  // already.
  static ParsedVarint VarintByBytes(const char* at, const char* end, std::uint64_t value,
                                    int bits) {
    // Bits beyond the 64th are dropped, as in protobuf.
    for (; at != end && bits < 64; bits += 7) {
      const auto byte = static_cast<unsigned char>(*at++);
      value |= static_cast<std::uint64_t>(byte & 0x7f) << bits;
      if (byte < 0x80) return {value, at};
    }
    return {};
  }

  const char* at_;
  const char* end_;
  bool malformed_ = false;
};

// Resets each field to the value that its absence on the wire means, not to its C++ default.
struct ClearFields {
  template <typename... Fields>
  void operator()(Fields&&... fields) {
    (Clear(fields), ...);
  }
  template <typename T>
  void Clear(T& field) {
    if constexpr (IsRecord<T>) {
      WithFields(field, *this);
    } else if constexpr (IsWrapper<T>) {
      field.Clear();
    } else if constexpr (std::integral<T> || std::is_enum_v<T>) {
      field = T{};
    } else if constexpr (requires { field.clear(); }) {
      field.clear();
    }
  }
};

// The decoder clamps enum values that do not fit into a byte to this value.
template <typename E>
inline constexpr E kUnknown = static_cast<E>(255);

struct Decoded {
  bool well_formed = false;  // the bytes are valid protobuf, and within the element limit
  bool unknown = false;      // the message has a field or a value that this version does not know
  bool has_alternative = false;  // the bytes contained an alternative of the record's oneof
};

// Reads one record. If the fields arrive in numeric order, one pass over the field list is enough.
class Decoder {
 public:
  // State shared by the decoders of a record and of its nested records.
  struct Shared {
    std::size_t elements_left = 0;
    BufferPool* buffers = nullptr;
    bool limited = false;
    bool unknown = false;
    bool malformed = false;
  };

  // Merges `bytes` into `record`. Returns how many alternatives of the record's oneof were read.
  template <typename R>
  [[gnu::noinline]] static int ReadMessage(absl::string_view bytes, R& record, Shared& shared) {
    Decoder decoder(bytes, shared);
    while (decoder.tag_ != 0) {
      const std::size_t left = decoder.in_.size();
      WithFields(record, decoder);
      if (decoder.tag_ != 0 && decoder.in_.size() == left) {
        decoder.OnCopy([](Decoder& copy) { copy.SkipUnknown(); });
      }
    }
    if (decoder.unpaired != 0) shared.unknown = true;
    if (decoder.in_.malformed()) shared.malformed = true;
    return decoder.alternatives_;
  }

  template <typename... Fields>
  TENURE_INLINE void operator()(Fields&&... fields) {
    [[maybe_unused]] int number = 0;
    (Read(++number, fields), ...);
  }

  template <typename T>
  TENURE_INLINE void Read(int number, T& field) {
    if constexpr (std::integral<T> || std::is_enum_v<T>) {
      if (!At(number, kVarint)) return;
      field = Narrow<T>(in_.Varint());
      Next();
    } else if constexpr (std::is_same_v<T, std::string>) {
      if (!At(number, kBytes)) return;
      Assign(in_.Bytes(), field, shared_->buffers);
      Next();
    } else if constexpr (IsRecord<T>) {
      for (; At(number, kBytes); Next()) ReadMessage(in_.Bytes(), field, *shared_);
    } else if constexpr (IsWrapper<T>) {
      field.Read(*this, number);
    } else if constexpr (IsOneOf<T>) {
      ReadAlternative(field);
    } else if constexpr (std::integral<typename T::value_type>) {
      ReadPacked(number, [&](std::uint64_t read) {
        field.push_back(static_cast<typename T::value_type>(read));
      });
    } else if (At(number, kBytes)) {
      OnCopy([&](Decoder& copy) { copy.ReadElements(field); });
    }
  }

  // ---- For field wrappers with their own Read()

  template <typename OnValue>
  TENURE_INLINE void ReadVarint(int number, OnValue on_value) {
    for (; At(number, kVarint); Next()) on_value(in_.Varint());
  }
  template <typename OnValue>
  TENURE_INLINE void ReadFixed(int number, OnValue on_value) {
    if (!At(number, kFixed64)) return;
    on_value(in_.Fixed());
    Next();
  }
  template <typename OnValue>
  void ReadBytes(int number, OnValue on_value) {
    for (; At(number, kBytes); Next()) on_value(in_.Bytes());
  }
  template <typename OnValue>
  TENURE_INLINE void ReadPacked(int number, OnValue on_value) {
    for (; At(number, kBytes) || At(number, kVarint); Next()) {
      if (At(number, kVarint)) {
        on_value(in_.Varint());
        continue;
      }
      Input values(in_.Bytes());
      while (!values.empty()) on_value(values.Varint());
      if (values.malformed()) Fail();
    }
  }
  // Reads an optional nested record. `make` allocates the object behind `record` if it is missing,
  // and then returns true. A new object is cleared before the read.
  template <typename R, typename Make>
  void ReadRecord(int number, R& record, Make make) {
    for (; At(number, kBytes); Next()) {
      if (make()) WithFields(record, ClearFields());
      ReadMessage(in_.Bytes(), record, *shared_);
    }
  }
  // Clears and reads a nested record. Returns how many oneof alternatives were read.
  template <typename R>
  int ClearAndRead(absl::string_view bytes, R& record) {
    WithFields(record, ClearFields());
    return ReadMessage(bytes, record, *shared_);
  }
  // Charges `count` elements of a repeated field to Decode()'s `elements_max`; call it before
  // allocating them. Above that limit, marks the input malformed and returns false.
  bool CountElements(std::size_t count) {
    const bool room = count <= shared_->elements_left;
    if (room)
      shared_->elements_left -= count;
    else
      Fail();
    return room;
  }
  // Returns `value` as an E. Above `max`, returns E{} and sets Decoded::unknown.
  template <typename E>
  E ToEnum(std::uint64_t value, E max) {
    // Like protobuf, ignores the upper 32 bits of an enum.
    if (static_cast<std::uint32_t>(value) <= static_cast<std::uint32_t>(max)) {
      return static_cast<E>(value);
    }
    shared_->unknown = true;
    return E{};
  }
  void Fail() { in_.Fail(); }
  // True if the caller of Decode() passed `elements_max`, as it does for a frame from the network.
  bool limited() const { return shared_->limited; }

  int unpaired = 0;  // for two parallel repeated fields: elements that still lack a partner

 private:
  TENURE_INLINE Decoder(absl::string_view bytes, Shared& shared) : in_(bytes), shared_(&shared) {
    Next();
  }

  // True if the current tag matches. The caller then reads the content and calls Next().
  TENURE_INLINE bool At(int number, WireType type) const { return tag_ == Tag(number, type); }
  TENURE_INLINE void Next() { tag_ = in_.NextTag(); }

  template <typename T>
  TENURE_INLINE T Narrow(std::uint64_t read) {
    // Protobuf has no 8-bit type. A value above 255 is taken to come from a later version.
    if constexpr (std::is_same_v<T, std::uint8_t>) return ToEnum(read, T{255});
    return static_cast<T>(std::is_enum_v<T> ? std::min(static_cast<std::uint32_t>(read), 255u)
                                            : read);
  }

  // Runs `step`, which is not inlined, on a copy of this decoder, and copies the result back. So
  // this decoder's address does not escape, and the compiler can keep it in registers.
  template <typename Step>
  TENURE_INLINE void OnCopy(Step step) {
    Decoder copy = *this;
    step(copy);
    *this = copy;
  }

  [[gnu::noinline]] void SkipUnknown() {
    shared_->unknown = true;
    in_.Skip(tag_);
    Next();
  }
  [[gnu::noinline]] static void Assign(absl::string_view bytes, std::string& field,
                                       BufferPool* buffers) {
    if (buffers != nullptr && bytes.size() > field.capacity()) buffers->Supply(field);
    field.clear();
    field.append(bytes.data(), bytes.size());
  }

  // Reads consecutive elements of a repeated field.
  template <typename List>
  void ReadElements(List& list) {
    std::size_t count = 1;
    for (Input rest = in_; rest.Bytes(), rest.NextTag() == tag_;) ++count;
    if (!CountElements(count)) return Next();
    if constexpr (requires { list.reserve(count); }) {
      if (list.empty()) list.reserve(count);
    }
    for (; count > 0; --count, Next()) {
      if constexpr (IsRecord<typename List::value_type>) {
        ClearAndRead(in_.Bytes(), list.emplace_back());
      } else {
        list.emplace_back(in_.Bytes());
      }
    }
  }

  template <typename... Alternatives>
  TENURE_INLINE void ReadAlternative(std::variant<Alternatives...>& field) {
    // A tag is the field number times 8, plus the wire type.
    if ((tag_ & 7) != kBytes) return;
    Input rest = in_;
    if (!ReadOneOf(rest.Bytes(), field, *shared_, tag_ >> 3, /*first=*/alternatives_ == 0)) return;
    in_ = rest;
    ++alternatives_;
    Next();
  }
  // Reads `bytes` into the alternative with field number `number`. Returns false if there is no
  // such alternative. An alternative may be a variant itself.
  template <typename... Alternatives>
  static bool ReadOneOf(absl::string_view bytes, std::variant<Alternatives...>& field,
                        Shared& shared, std::uint32_t number, bool first) {
    return ((Has(static_cast<Alternatives*>(nullptr), number) &&
             ReadAs<Alternatives>(bytes, field, shared, number, first)) ||
            ...);
  }
  template <typename T>
  TENURE_INLINE static bool Has(T* /*type*/, [[maybe_unused]] std::uint32_t number) {
    if constexpr (IsRecord<T>) {
      static_assert(kFields<T>.kNumber != 0, "an alternative needs a number of its own");
      return number == kFields<T>.kNumber;
    }
    return false;
  }
  template <typename... Alternatives>
  static bool Has(std::variant<Alternatives...>* /*type*/, std::uint32_t number) {
    return (Has(static_cast<Alternatives*>(nullptr), number) || ...);
  }
  template <typename T, typename Variant>
  static bool ReadAs(absl::string_view bytes, Variant& field, Shared& shared, std::uint32_t number,
                     bool first) {
    T* const earlier = std::get_if<T>(&field);
    T& alternative = earlier != nullptr ? *earlier : field.template emplace<T>();
    if constexpr (IsOneOf<T>) return ReadOneOf(bytes, alternative, shared, number, first);
    if constexpr (IsRecord<T>) {
      // If the same alternative comes twice in a row, the second is merged into the first, as in
      // protobuf. Otherwise the alternative is cleared first.
      if (first || earlier == nullptr) WithFields(alternative, ClearFields());
      ReadMessage(bytes, alternative, shared);
    }
    return true;
  }

  Input in_;
  Shared* shared_;
  std::uint32_t tag_ = 0;
  int alternatives_ = 0;
};

// Overwrites the listed fields of `record`, so a record can be reused. `elements_max` limits the
// total number of records and strings in repeated fields, and is checked before allocation. Strings
// take their memory from `buffers`, if given.
template <typename R>
Decoded Decode(absl::string_view bytes, R& record,
               std::size_t elements_max = std::numeric_limits<std::size_t>::max(),
               BufferPool* buffers = nullptr) {
  WithFields(record, ClearFields());
  Decoder::Shared shared{.elements_left = elements_max,
                         .buffers = buffers,
                         .limited = elements_max != std::numeric_limits<std::size_t>::max()};
  const int alternatives = Decoder::ReadMessage(bytes, record, shared);
  return {.well_formed = !shared.malformed,
          .unknown = shared.unknown,
          .has_alternative = alternatives > 0};
}

}  // namespace tenure::codec

#endif  // TENURE_CODEC_DECODER_H_
