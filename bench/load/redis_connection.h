// One connection that speaks RESP2 (https://redis.io/docs/latest/develop/reference/protocol-spec/).
// It needs less CPU time than hiredis, which would slow the peers on shared cores.
#ifndef TENURE_BENCH_LOAD_REDIS_CONNECTION_H_
#define TENURE_BENCH_LOAD_REDIS_CONNECTION_H_

#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>

namespace tenure::bench {

using RedisCommand = std::initializer_list<std::string_view>;

std::string EncodeRedisCommand(RedisCommand command);

// Not thread-safe. Any error calls Fail.
class RedisConnection {
 public:
  // `address` is an IPv4 address with its port.
  explicit RedisConnection(const std::string& address);
  RedisConnection(const RedisConnection&) = delete;
  RedisConnection& operator=(const RedisConnection&) = delete;
  ~RedisConnection();

  void Write(std::string_view bytes) const;
  // Returns the text of the next RedisReply. It is valid until the next call.
  std::string_view ReadReply();
  // Reads the encoded `replies`, and fails at the first byte that differs.
  void Expect(std::string_view replies);

 private:
  // Replaces the parsed bytes of `received_` by new ones.
  void Receive();

  const int socket_;
  std::string received_;
  std::size_t parsed_bytes_ = 0;  // of `received_`
};

}  // namespace tenure::bench

#endif  // TENURE_BENCH_LOAD_REDIS_CONNECTION_H_
