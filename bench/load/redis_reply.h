// Parses a reply in RESP2 (https://redis.io/docs/latest/develop/reference/protocol-spec/).
#ifndef TENURE_BENCH_LOAD_REDIS_REPLY_H_
#define TENURE_BENCH_LOAD_REDIS_REPLY_H_

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>

namespace tenure::bench {

struct RedisReply {
  // Such as "OK" or "1". Nil is empty, and an array gives its last element.
  std::string_view text;
  std::size_t size_bytes = 0;
  bool failed = false;  // `text` is an error, or a malformed line
};

// The reply at the start of `bytes`, or nullopt if it is incomplete.
inline std::optional<RedisReply> ParseRedisReply(std::string_view bytes) {
  constexpr std::string_view kEnd = "\r\n";
  std::string_view text;
  std::size_t parsed = 0;
  for (std::int64_t values_left = 1; values_left > 0; --values_left) {
    const std::size_t end = bytes.find(kEnd, parsed);
    if (end == std::string_view::npos) return std::nullopt;
    const std::string_view line = bytes.substr(parsed, end - parsed);
    parsed = end + kEnd.size();
    if (line.starts_with('+') || line.starts_with(':')) {
      text = line.substr(1);
      continue;
    }
    int length = 0;
    if ((!line.starts_with('$') && !line.starts_with('*')) ||
        std::from_chars(line.data() + 1, line.data() + line.size(), length).ec != std::errc()) {
      return RedisReply{.text = line, .size_bytes = parsed, .failed = true};
    }
    text = {};
    if (length < 0) continue;
    if (line.starts_with('*')) {
      values_left += length;
      continue;
    }
    text = bytes.substr(parsed, static_cast<std::size_t>(length));
    parsed += text.size() + kEnd.size();
    if (parsed > bytes.size()) return std::nullopt;
  }
  return RedisReply{.text = text, .size_bytes = parsed};
}

}  // namespace tenure::bench

#endif  // TENURE_BENCH_LOAD_REDIS_REPLY_H_
