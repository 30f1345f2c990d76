// Fuzzes the benchmarks' parser of Redis' replies.
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/load/redis_reply.h"
#include "tests/fuzz/target.h"

namespace tenure::fuzz {
namespace {

std::vector<std::string> RedisReplySeeds() {
  return {"+OK\r\n:1\r\n", "$-1\r\n", "-ERR no\r\n", "*2\r\n$1\r\na\r\n$4\r\nfree\r\n"};
}

void ReadRedisReply(absl::string_view input) {
  const std::string_view bytes(input.data(), input.size());
  if (const auto reply = bench::ParseRedisReply(bytes)) {
    Require(reply->size_bytes <= bytes.size(), "a reply ends within the input");
    Require(!bench::ParseRedisReply(bytes.substr(0, reply->size_bytes - 1)).has_value(),
            "a part of a reply is incomplete");
  }
  const std::string array = absl::StrCat("*2\r\n:1\r\n$", input.size(), "\r\n", input, "\r\n");
  const auto last = bench::ParseRedisReply(array);
  Require(last.has_value() && last->text == bytes && last->size_bytes == array.size(),
          "any value round-trips");
}

}  // namespace

const Target kRedisReplies = {"redis_replies", RedisReplySeeds, ReadRedisReply};

}  // namespace tenure::fuzz
