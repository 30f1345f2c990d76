// The field lists of the log's records (log.proto). Members send and store the same bytes.
#ifndef TENURE_CODEC_LOG_FIELDS_H_
#define TENURE_CODEC_LOG_FIELDS_H_

#include <cstddef>
#include <memory>
#include <string>
#include <type_traits>

#include "absl/strings/string_view.h"
#include "codec/fields.h"
#include "tenure/raft_types.h"

namespace tenure {
namespace codec {

// Wraps a field that is a std::shared_ptr to a payload, a configuration or a view. The encoder
// omits the field if the pointer is null.
template <typename T>
struct SharedPart {
  // The decoder rejects a configuration or a view above this size if it comes in a frame from the
  // network. A real one lists only a few servers, and is far smaller.
  static constexpr std::size_t kConfigurationBytesMax = 64 << 10;

  explicit SharedPart(T& field) : value(field) {}
  void Write(auto& out, int number) const {
    if (value != nullptr) out.Write(number, *value);
  }
  void Clear() { value = nullptr; }
  void Read(auto& in, int number) {
    in.ReadBytes(number, [&](absl::string_view bytes) {
      if constexpr (std::is_same_v<T, raft::Payload>) {
        value = std::make_shared<const std::string>(bytes);
      } else {
        if (in.limited() && bytes.size() > kConfigurationBytesMax) return in.Fail();
        const auto part = std::make_shared<std::remove_const_t<typename T::element_type>>();
        in.ClearAndRead(bytes, *part);
        value = part;
      }
    });
  }
  T& value;
};

}  // namespace codec

TENURE_FIELDS(raft::Server, 0, r.id.name, Fixed(r.id.incarnation), r.address, r.medium);
TENURE_FIELDS(raft::Ancestor, 0, Fixed(r.cluster.high), Fixed(r.cluster.low), r.term, r.index);
TENURE_FIELDS(raft::Configuration, 0, r.voters, r.voters_outgoing, r.learners, r.line);
TENURE_FIELDS(raft::Entry, 0, r.index, r.term, r.kind, r.stamp_ns, SharedPart(r.payload),
              SharedPart(r.configuration));
TENURE_FIELDS(raft::SnapshotInfo, 0, r.index, r.term, r.stamp_ns, SharedPart(r.configuration),
              r.bytes);
TENURE_FIELDS(raft::Attested, 0, r.who.name, Fixed(r.who.incarnation), r.term, r.vote.name,
              Fixed(r.vote.incarnation), r.match_index, r.match_term, r.applied);

}  // namespace tenure

#endif  // TENURE_CODEC_LOG_FIELDS_H_
