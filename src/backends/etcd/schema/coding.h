// Encodes and decodes the messages of api.h and the values of values.h.
#ifndef TENURE_BACKENDS_ETCD_SCHEMA_CODING_H_
#define TENURE_BACKENDS_ETCD_SCHEMA_CODING_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "backends/etcd/schema/fields.h"
#include "codec/decoder.h"
#include "codec/encoder.h"

namespace tenure::etcd {

using codec::Encode;

// Empty if `bytes` are malformed. Unknown fields are skipped.
template <typename T>
std::optional<T> Parse(absl::string_view bytes) {
  T parsed;
  if (!codec::Decode(bytes, parsed).well_formed) return std::nullopt;
  return parsed;
}

// False for a value that Tenure cannot have written, and with which sums could overflow.
inline bool IsInRange(const Stored& /*value*/) { return true; }
inline bool IsInRange(const ClockState& clock) {
  constexpr std::int64_t kSecondsMax = std::int64_t{1} << 48;
  return clock.time_s >= 0 && clock.time_s <= kSecondsMax && clock.remaining_s <= kSecondsMax;
}

// The value of `kv` with its revisions. A value that is malformed or out of range counts as one
// with all its defaults.
template <typename T>
T ValueOf(const KeyValue& kv) {
  T value = Parse<T>(kv.value).value_or(T());
  if (!IsInRange(value)) value = T();
  static_cast<Stored&>(value) = {kv.create_revision, kv.mod_revision, kv.lease};
  return value;
}

// A session's value begins with its floor: no command with a sequence number up to the floor runs
// any more. The bytes are big-endian, so that etcd can compare the value with a sequence number.
inline constexpr std::size_t kFloorBytes = 8;
inline std::string FloorBytes(Sequence floor) {
  std::string bytes(kFloorBytes, '\0');
  for (std::size_t i = kFloorBytes; i-- > 0; floor >>= 8) bytes[i] = static_cast<char>(floor);
  return bytes;
}
inline Sequence FloorOf(absl::string_view value) {
  Sequence floor = 0;
  for (const char c : value.substr(0, kFloorBytes))
    floor = floor << 8 | static_cast<unsigned char>(c);
  return floor;
}
inline SessionInfo SessionInfoOf(absl::string_view value) {
  return Parse<SessionInfo>(absl::ClippedSubstr(value, kFloorBytes)).value_or(SessionInfo());
}

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_SCHEMA_CODING_H_
