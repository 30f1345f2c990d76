#include "transport/http2/grpc_protocol.h"

#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "transport/streams/stream.h"

namespace tenure::net {
namespace {

// An empty reader keeps at most this much memory, because a member has thousands of them.
constexpr std::size_t kIdleReaderBytesMax = 16 << 10;
// Encoding at most triples a message. gRPC accepts 8 KiB of headers (GRPC_ARG_MAX_METADATA_SIZE).
constexpr std::size_t kStatusMessageBytesMax = 2 << 10;

}  // namespace

absl::StatusOr<std::optional<absl::string_view>> FrameReader::Next(std::size_t max_bytes) {
  const absl::string_view left = absl::string_view(bytes_).substr(taken_);
  if (left.size() >= kMessagePrefixBytes) {
    if (left.front() != 0) return FrameIsCompressed();
    std::size_t size = 0;
    for (const char byte : left.substr(1, 4)) size = size << 8 | static_cast<std::uint8_t>(byte);
    if (size > max_bytes) return FrameTooLarge(size, max_bytes);
    if (left.size() - kMessagePrefixBytes >= size) {
      taken_ += kMessagePrefixBytes + size;
      return left.substr(kMessagePrefixBytes, size);
    }
  }
  if (taken_ != 0) {
    bytes_.erase(0, std::exchange(taken_, 0));
    if (bytes_.capacity() > kIdleReaderBytesMax) bytes_.shrink_to_fit();
  }
  return std::nullopt;
}

std::size_t FrameWriter::Fill(FrameQueue* queue, char* to, std::size_t room) {
  std::size_t filled = 0;
  while (filled < room) {
    if (prefix_.empty() && frame_.empty()) {
      if (queue == nullptr || queue->empty()) break;
      frame_ = queue->PopFrame();
      prefix_.push_back(0);
      for (const int shift : {24, 16, 8, 0})
        prefix_.push_back(static_cast<char>(frame_.size() >> shift));
    }
    const std::size_t of_prefix = prefix_.copy(to + filled, room - filled);
    prefix_.erase(0, of_prefix);
    filled += of_prefix;
    const std::size_t of_frame = frame_.copy(to + filled, room - filled, sent_);
    sent_ += of_frame;
    filled += of_frame;
    if (sent_ < frame_.size()) break;
    sent_ = 0;
    std::string done = std::exchange(frame_, {});
    if (queue != nullptr) queue->Recycle(std::move(done));
  }
  return filled;
}

std::string EncodeGrpcMessage(absl::string_view message) {
  message = message.substr(0, kStatusMessageBytesMax);
  std::string encoded;
  for (std::size_t i = 0; i < message.size(); ++i) {
    const auto byte = static_cast<unsigned char>(message[i]);
    // A field's value must not begin or end with a space (RFC 9113, 8.2.1).
    const bool outer_space = byte == ' ' && (i == 0 || i + 1 == message.size());
    if (absl::ascii_isprint(byte) && byte != '%' && !outer_space) {
      encoded.push_back(message[i]);
    } else {
      absl::StrAppend(&encoded, "%",
                      absl::AsciiStrToUpper(absl::BytesToHexString(message.substr(i, 1))));
    }
  }
  return encoded;
}

absl::Status StatusOfTrailers(absl::string_view code, absl::string_view encoded_message) {
  std::string message;
  for (std::size_t i = 0; i < encoded_message.size(); ++i) {
    const absl::string_view digits = encoded_message.substr(i + 1, 2);
    unsigned byte = 0;
    if (encoded_message[i] == '%' && digits.size() == 2 && absl::ascii_isxdigit(digits[0]) &&
        absl::ascii_isxdigit(digits[1]) && absl::SimpleHexAtoi(digits, &byte)) {
      message.push_back(static_cast<char>(byte));
      i += 2;
    } else {
      message.push_back(encoded_message[i]);
    }
  }
  unsigned number = 0;
  const bool known = absl::SimpleAtoi(code, &number) &&
                     number <= static_cast<unsigned>(absl::StatusCode::kUnauthenticated);
  return {known ? static_cast<absl::StatusCode>(number) : absl::StatusCode::kUnknown, message};
}

// The codes of https://github.com/grpc/grpc/blob/master/doc/http-grpc-status-mapping.md. But 404
// is no lasting error here: a proxy answers with it until it has loaded its routes.
absl::Status StatusOfHttp(absl::string_view http_status) {
  using Code = absl::StatusCode;
  constexpr std::pair<const char*, Code> kCodes[] = {
      {"400", Code::kInternal},         {"401", Code::kUnauthenticated},
      {"403", Code::kPermissionDenied}, {"404", Code::kUnavailable},
      {"429", Code::kUnavailable},      {"502", Code::kUnavailable},
      {"503", Code::kUnavailable},      {"504", Code::kUnavailable}};
  Code code = Code::kUnknown;
  for (const auto& [status, its_code] : kCodes) {
    if (http_status == status) code = its_code;
  }
  return {code, absl::StrCat("answers with HTTP status ", http_status,
                             "; is it a proxy that cannot reach the member?")};
}

}  // namespace tenure::net
