// SPDX-License-Identifier: Apache-2.0
// Part of idempotent_handler.h: how a call's trailers are stored with its response or failure.
// Programs do not include it.
//
// Every later release must read this format. Error details and trailing metadata are the call's
// trailers, which are encoded as protobuf fields. Field 1 holds the details, field 2 a metadata
// key, and field 3 that key's value.
// - A response is stored as field 19840 with the trailers, and then the serialised response. The
//   trailers have room for 64 KiB, less the response.
// - A failure is stored as the code's number, the trailers as white space, a space, and the
//   message. Each white-space character encodes two bits: tab, line feed, vertical tab or form
//   feed. The trailers have room for a quarter of (64 KiB less the message).
// - In PostgreSQL, the word `reply` or `failure` and a line feed precede these bytes.
// That room does not change with the limit `response_bytes`. Trailers that do not fit are left out.
// A record without trailers has neither field 19840 nor the white space.
#ifndef TENURE_GRPC_INTERNAL_STORED_ANSWER_H_
#define TENURE_GRPC_INTERNAL_STORED_ANSWER_H_

#include "tenure/internal/toolchain.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "tenure/internal/stored_failure.h"

namespace tenure::over_grpc::internal {

using Metadata = std::multimap<std::string, std::string>;

// What gRPC sends at the end of a call, besides the status code and message.
struct Trailers {
  std::string details = {};
  Metadata metadata = {};

  bool empty() const { return details.empty() && metadata.empty(); }
  friend bool operator==(const Trailers&, const Trailers&) = default;
};

// The protobuf field numbers of encoded Trailers. Each metadata value follows its key.
// DecodeTrailers skips other fields.
inline constexpr std::uint32_t kDetailsField = 1, kKeyField = 2, kValueField = 3;
// The number of the field that holds the Trailers in front of a stored response. No message has
// this field, because protoc refuses the numbers from 19,000 to 19,999
// (protobuf.dev/programming-guides/proto3, Assigning Field Numbers).
inline constexpr std::uint32_t kTrailersField = 19'840;
// Protobuf's wire type of a field with a length (protobuf.dev/programming-guides/encoding).
inline constexpr std::uint32_t kLengthDelimited = 2;

inline void AppendField(std::uint32_t number, const std::string& bytes, std::string* to) {
  google::protobuf::io::StringOutputStream stream(to);
  google::protobuf::io::CodedOutputStream coded(&stream);
  coded.WriteTag(number << 3 | kLengthDelimited);
  coded.WriteVarint32(static_cast<std::uint32_t>(bytes.size()));
  coded.WriteString(bytes);
}

// Removes the first field from `from`, stores its content in `bytes`, and returns its number.
// Returns 0 if `from` does not begin with a complete length-delimited field.
inline std::uint32_t TakeField(absl::string_view* from, std::string* bytes) {
  google::protobuf::io::CodedInputStream coded(reinterpret_cast<const std::uint8_t*>(from->data()),
                                               static_cast<int>(from->size()));
  const std::uint32_t tag = coded.ReadTag();
  std::uint32_t size = 0;
  if ((tag & 7) != kLengthDelimited || !coded.ReadVarint32(&size) || size > from->size() ||
      !coded.ReadString(bytes, static_cast<int>(size))) {
    return 0;
  }
  from->remove_prefix(static_cast<std::size_t>(coded.CurrentPosition()));
  return tag >> 3;
}

// Whether gRPC accepts this metadata. gRPC aborts the process on illegal metadata. The grammar is
// that of ServerContext::AddTrailingMetadata (grpcpp/server_context.h).
inline bool IsLegalMetadata(absl::string_view key, absl::string_view value) {
  if (key.empty() ||
      key.find_first_not_of("0123456789abcdefghijklmnopqrstuvwxyz_-.") != absl::string_view::npos) {
    return false;
  }
  return absl::EndsWith(key, "-bin") ||
         std::all_of(value.begin(), value.end(),
                     [](unsigned char c) { return absl::ascii_isprint(c); });
}

inline std::string EncodeTrailers(const Trailers& trailers) {
  std::string encoded;
  if (!trailers.details.empty()) AppendField(kDetailsField, trailers.details, &encoded);
  for (const auto& [key, value] : trailers.metadata) {
    AppendField(kKeyField, key, &encoded);
    AppendField(kValueField, value, &encoded);
  }
  return encoded;
}

// Skips whatever is damaged or illegal, so that a damaged record still gives an answer.
inline Trailers DecodeTrailers(absl::string_view encoded) {
  Trailers trailers;
  std::string key;
  std::string bytes;
  while (const std::uint32_t number = TakeField(&encoded, &bytes)) {
    if (number == kDetailsField) trailers.details = bytes;
    if (number == kKeyField) key = bytes;
    if (number == kValueField && IsLegalMetadata(key, bytes)) trailers.metadata.emplace(key, bytes);
  }
  return trailers;
}

// The reverse of WithTrailers. Returns the part of `stored` that is the response.
inline absl::string_view SplitResponse(absl::string_view stored, Trailers* trailers) {
  absl::string_view rest = stored;
  std::string encoded;
  if (TakeField(&rest, &encoded) != kTrailersField) return stored;
  *trailers = DecodeTrailers(encoded);
  return rest;
}

// The bytes to store for a serialised response. They are still a valid message of the response's
// type. The trailers are left out if the result would be too long.
inline std::string WithTrailers(const std::string& response, const Trailers& trailers) {
  // A response can already begin with kTrailersField, as one of its unknown fields.
  // Then even empty trailers are written, so that SplitResponse removes the right field.
  Trailers foreign;
  const bool ambiguous = SplitResponse(response, &foreign).size() != response.size();
  if (trailers.empty() && !ambiguous) return response;
  std::string stored;
  AppendField(kTrailersField, EncodeTrailers(trailers), &stored);
  if (stored.size() + response.size() > client_internal::kOutcomeBytesMax) return response;
  return stored + response;
}

// Attaches the trailers to a failure, for Attempt::Fail.
inline absl::Status WithTrailers(absl::Status failure, const Trailers& trailers) {
  // A copy, because Clang 18 and later cannot link Cord(std::string&&) of an Abseil that GCC built.
  const std::string payload = EncodeTrailers(trailers);
  failure.SetPayload(client_internal::kStoredPayloadUrl, absl::Cord(payload));
  return failure;
}
inline Trailers TrailersOf(const absl::Status& failure) {
  return DecodeTrailers(
      std::string(failure.GetPayload(client_internal::kStoredPayloadUrl).value_or(absl::Cord())));
}

// The kit for PostgreSQL stores only bytes. So a first line says whether they are a failure.
inline constexpr char kReplyLine[] = "reply\n", kFailureLine[] = "failure\n";

inline std::string EncodeRow(const absl::StatusOr<std::string>& result) {
  if (result.ok()) return kReplyLine + *result;
  return kFailureLine + client_internal::EncodeFailure(result.status());
}
inline absl::StatusOr<std::string> DecodeRow(absl::string_view row) {
  if (absl::ConsumePrefix(&row, kReplyLine)) return std::string(row);
  if (absl::ConsumePrefix(&row, kFailureLine)) return client_internal::DecodeFailure(row);
  return absl::InternalError("what is stored is no answer of gRPC: use another scope");
}

}  // namespace tenure::over_grpc::internal

#endif  // TENURE_GRPC_INTERNAL_STORED_ANSWER_H_
