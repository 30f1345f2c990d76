// How a struct lists its fields for the codec. Such a struct is a *record*.
//
// A field's number is its position in the list, from 1. Names, numbers and types match the record's
// message in src/proto. So append a new field, and replace a removed field with `Reserved()`.
#ifndef TENURE_CODEC_FIELDS_H_
#define TENURE_CODEC_FIELDS_H_

#include <bit>
#include <cstdint>
#include <memory>
#include <type_traits>
#include <variant>

#include "absl/strings/string_view.h"

namespace tenure::codec {

// A record's field list. kNumber is the record's own field number as an alternative of a oneof.
template <int kNumberOrZero, typename List>
struct FieldList {
  static constexpr int kNumber = kNumberOrZero;
  const char* text;  // the list's source text, which FieldNames parses
  List list;
};
template <int kNumber = 0, typename List>
constexpr FieldList<kNumber, List> MakeFieldList(const char* text, List list) {
  return {text, list};
}

template <typename T>
inline constexpr int kFields = 0;  // the default, for a type that has no field list

// Calls `visit` once, with all fields of `record`.
template <typename R, typename Visit>
void WithFields(R& record, Visit&& visit) {
  kFields<std::remove_const_t<R>>.list(record, visit);
}

// Declares the field list of the type `record`. Write each field as `r.field`. `number` becomes
// FieldList::kNumber. Use the macro in the namespace `tenure`.
#define TENURE_FIELDS(record, number, ...)                                                        \
  template <>                                                                                     \
  inline constexpr auto codec::kFields<record> = /* NOLINT(bugprone-macro-parentheses): a type */ \
      codec::MakeFieldList<number>(#__VA_ARGS__, []([[maybe_unused]] auto& r, auto&& v) {         \
        using namespace codec;                                                                    \
        v(__VA_ARGS__);                                                                           \
      })

// Yields the names in a FieldList's text, one for each field: "id.name" for `Fixed(r.id.name)`.
// The parsing works only for lists in which each field mentions `r.` exactly once.
class FieldNames {
 public:
  explicit FieldNames(absl::string_view text) : rest_(text) {}
  absl::string_view Next() {
    rest_.remove_prefix(rest_.find("r.") + 2);
    const absl::string_view name = rest_.substr(0, rest_.find_first_of(",)"));
    rest_.remove_prefix(name.size());
    return name;
  }

 private:
  absl::string_view rest_;
};

template <typename T>
concept IsRecord = !std::is_same_v<std::remove_const_t<decltype(kFields<T>)>, int>;
// One of several records: a std::variant, or a class that derives from one.
template <typename T>
concept IsOneOf = requires(T field) { field.valueless_by_exception(); };
// A field wrapper with its own encoding, such as Fixed below.
template <typename T>
concept IsWrapper = requires(T field) { field.Clear(); };

// ---- Protobuf's encoding (https://protobuf.dev/programming-guides/encoding)

enum WireType : std::uint32_t { kVarint = 0, kFixed64 = 1, kBytes = 2, kFixed32 = 5 };
constexpr std::uint32_t Tag(int number, WireType type) {
  return static_cast<std::uint32_t>(number) << 3 | type;
}
// The continuation bits of eight varint bytes.
inline constexpr std::uint64_t kContinuationBits = 0x8080'8080'8080'8080;
// Converts between the host's order of bytes and the wire's.
constexpr std::uint64_t LittleEndian(std::uint64_t word) {
  return std::endian::native == std::endian::little ? word : std::byteswap(word);
}

// Inlines functions that take a field number, so that the number becomes a constant. Off in
// unoptimised builds, where inlining would only slow down compilation.
#if defined(__OPTIMIZE__) && defined(NDEBUG)
#define TENURE_INLINE [[gnu::always_inline]]
#else
#define TENURE_INLINE
#endif

// ---- Wrappers for fields with a special encoding

// In each wrapper, Write() encodes the field and Read() decodes it. Clear() sets the value that the
// field's absence on the wire means, which can differ from its C++ default.

// Holds the place of a removed or unused field number.
struct Reserved {
  void Write(auto& /*out*/, int /*number*/) const {}
  void Clear() {}
  void Read(auto& /*in*/, int /*number*/) {}
};
// Encodes an enum field to which later versions of Tenure may add values. A received value above
// `last` is read as `otherwise`.
template <typename T>
struct OpenEnum {
  using Enum = std::remove_const_t<T>;
  OpenEnum(T& field, Enum greatest, Enum unknown)
      : value(field), last(greatest), otherwise(unknown) {}
  TENURE_INLINE void Write(auto& out, int number) const { out.Write(number, value); }
  void Clear() { value = {}; }
  TENURE_INLINE void Read(auto& in, int number) {
    in.ReadVarint(number, [this](std::uint64_t read) {
      value = read > static_cast<std::uint64_t>(last) ? otherwise : static_cast<Enum>(read);
    });
  }
  T& value;
  Enum last, otherwise;
};
// Encodes the field as protobuf's fixed64, which is shorter than a varint for random numbers.
template <typename T>
struct Fixed {
  explicit Fixed(T& field) : value(field) {}
  TENURE_INLINE void Write(auto& out, int number) const { out.WriteFixed(number, value); }
  void Clear() { value = 0; }
  TENURE_INLINE void Read(auto& in, int number) {
    in.ReadFixed(number, [this](std::uint64_t read) { value = read; });
  }
  T& value;
};
// A number whose default is 1: the encoder omits a 1, and an absent field decodes as 1.
template <typename T>
struct OneByDefault {
  explicit OneByDefault(T& field) : value(field) {}
  TENURE_INLINE void Write(auto& out, int number) const {
    out.Write(number, value == 1 ? 0 : value);
  }
  void Clear() { value = 1; }
  TENURE_INLINE void Read(auto& in, int number) {
    in.ReadVarint(number, [this](std::uint64_t read) { value = read == 0 ? 1 : read; });
  }
  T& value;
};
// A field that older versions do not write. It is written even if zero. If it is absent on the
// wire, the struct keeps its default.
template <typename T>
struct AddedLater {
  explicit AddedLater(T& field) : value(field) {}
  TENURE_INLINE void Write(auto& out, int number) const {
    out.WriteVarint(number, static_cast<std::uint64_t>(value));
  }
  void Clear() {}
  TENURE_INLINE void Read(auto& in, int number) { in.Read(number, value); }
  T& value;
};
// A range-checked enum. A value above `max` comes from a later version and sets Decoded::unknown.
template <typename T>
struct ClosedEnum {
  ClosedEnum(T& field, std::remove_const_t<T> greatest) : value(field), max(greatest) {}
  TENURE_INLINE void Write(auto& out, int number) const { out.Write(number, value); }
  void Clear() { value = T{}; }
  TENURE_INLINE void Read(auto& in, int number) {
    in.ReadVarint(number, [&](std::uint64_t read) { value = in.ToEnum(read, max); });
  }
  T& value;
  std::remove_const_t<T> max;
};
// An optional record behind a pointer. The encoder omits the field if the pointer is null.
template <typename R>  // R has a member `at`: the std::unique_ptr
struct IfPresent {
  explicit IfPresent(R of) : record(of) {}
  TENURE_INLINE void Write(auto& out, int number) const {
    if (record.at != nullptr) out.Write(number, record);
  }
  void Clear() { record.at = nullptr; }
  TENURE_INLINE void Read(auto& in, int number) {
    using T = typename std::remove_reference_t<decltype(record.at)>::element_type;
    in.ReadRecord(number, record, [this] {
      const bool made = record.at == nullptr;
      if (made) record.at = std::make_unique<T>();
      return made;
    });
  }
  R record;
};

}  // namespace tenure::codec

#endif  // TENURE_CODEC_FIELDS_H_
