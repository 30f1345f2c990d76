#include "bench/load/redis_connection.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <optional>
#include <utility>

#include "bench/load/client.h"
#include "bench/load/redis_reply.h"

namespace tenure::bench {

std::string EncodeRedisCommand(RedisCommand command) {
  std::string bytes;
  bytes.reserve(256);
  bytes.append("*").append(std::to_string(command.size())).append("\r\n");
  for (const std::string_view word : command) {
    bytes.append("$").append(std::to_string(word.size())).append("\r\n");
    bytes.append(word).append("\r\n");
  }
  return bytes;
}

RedisConnection::RedisConnection(const std::string& address)
    : socket_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  if (socket_ < 0) Fail("cannot create a socket");
  const std::size_t colon = address.rfind(':');
  sockaddr_in server{.sin_family = AF_INET};
  if (colon == std::string::npos ||
      inet_pton(AF_INET, address.substr(0, colon).c_str(), &server.sin_addr) != 1)
    Fail("'" + address + "' is not an address of Redis; give one such as 127.0.0.1:6379");
  server.sin_port = htons(static_cast<std::uint16_t>(std::stoi(address.substr(colon + 1))));
  if (connect(socket_, reinterpret_cast<const sockaddr*>(&server), sizeof server) != 0)
    Fail("no Redis at " + address);
  const int on = 1;
  if (setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0)
    Fail("cannot set TCP_NODELAY");
}

RedisConnection::~RedisConnection() { close(socket_); }

void RedisConnection::Write(std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t sent = send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0) Fail("the connection to Redis has ended");
    bytes.remove_prefix(static_cast<std::size_t>(sent));
  }
}

std::string_view RedisConnection::ReadReply() {
  std::optional<RedisReply> reply =
      ParseRedisReply(std::string_view(received_).substr(parsed_bytes_));
  while (!reply.has_value()) {
    Receive();
    reply = ParseRedisReply(received_);
  }
  if (reply->failed) Fail("Redis: " + std::string(reply->text));
  parsed_bytes_ += reply->size_bytes;
  return reply->text;
}

void RedisConnection::Expect(std::string_view replies) {
  while (!replies.empty()) {
    if (parsed_bytes_ == received_.size()) Receive();
    const std::string_view next = std::string_view(received_).substr(parsed_bytes_, replies.size());
    if (!replies.starts_with(next))
      Fail("Redis refused one of many commands: " + std::string(next));
    replies.remove_prefix(next.size());
    parsed_bytes_ += next.size();
  }
}

void RedisConnection::Receive() {
  received_.erase(0, std::exchange(parsed_bytes_, 0));
  char buffer[32 << 10];
  const ssize_t count = recv(socket_, buffer, sizeof buffer, 0);
  if (count <= 0) Fail("the connection to Redis has ended");
  received_.append(buffer, static_cast<std::size_t>(count));
}

}  // namespace tenure::bench
