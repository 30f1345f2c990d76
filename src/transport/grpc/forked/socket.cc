#include "transport/grpc/forked/socket.h"

#include <linux/tcp.h>
#include <netdb.h>
#include <netinet/in.h>
#include <openssl/err.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/host_port.h"
#include "transport/net/resolver.h"

namespace tenure::grpc_transport {
namespace {

// The application protocols that the TLS handshake offers (ALPN, RFC 7301): only HTTP/2, which
// gRPC's servers require.
constexpr unsigned char kProtocols[] = {2, 'h', '2'};

absl::Status CannotConnect(int error) {
  return absl::UnavailableError(absl::StrCat("cannot connect: ", std::strerror(error)));
}

int Clamp(std::size_t size) {
  return static_cast<int>(std::min<std::size_t>(size, std::numeric_limits<int>::max()));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Socket>> Socket::Connect(const std::string& address,
                                                        std::shared_ptr<const Tls> tls,
                                                        const std::string& host) {
  addrinfo hints = {};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string port(HostPort(address).port);
  if (getaddrinfo(HostOf(address).c_str(), port.c_str(), &hints, &found) != 0) {
    return absl::UnavailableError(absl::StrCat("'", address, "' is not an IP address with a port"));
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> to(found, freeaddrinfo);
  const int descriptor = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return CannotConnect(errno);
  std::unique_ptr<Socket> made(new Socket(descriptor));
  const int on = 1;
  setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  if (connect(descriptor, to->ai_addr, to->ai_addrlen) != 0 && errno != EINPROGRESS) {
    return CannotConnect(errno);
  }
  if (tls != nullptr) {
    if (absl::Status begun = made->BeginTls(std::move(tls), host); !begun.ok()) return begun;
  }
  return made;
}

Socket::~Socket() { close(descriptor_); }

void Socket::SetUserTimeout(absl::Duration time) const {
  const auto ms = static_cast<unsigned>(absl::ToInt64Milliseconds(time));
  setsockopt(descriptor_, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof(ms));
}

absl::Status Socket::Connected() const {
  int error = 0;
  socklen_t size = sizeof(error);
  getsockopt(descriptor_, SOL_SOCKET, SO_ERROR, &error, &size);
  return error == 0 ? absl::OkStatus() : CannotConnect(error);
}

// ---- TLS

// Only sets TLS up. The handshake takes place in the first calls of Write and Read.
absl::Status Socket::BeginTls(std::shared_ptr<const Tls> tls, const std::string& host) {
  dial_ = std::make_shared<TlsDial>(std::move(tls), host);
  ssl_ = dial_->NewSsl();
  if (ssl_ == nullptr || SSL_set_fd(ssl_.get(), descriptor_) != 1) {
    ERR_clear_error();
    return absl::PermissionDeniedError(
        "OpenSSL refuses tls_cert or tls_key: is the key too short?");
  }
  SSL_set_mode(ssl_.get(), SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_set_alpn_protos(ssl_.get(), kProtocols, sizeof(kProtocols));
  if (!IsIpAddress(host)) SSL_set_tlsext_host_name(ssl_.get(), host.c_str());
  SSL_set_connect_state(ssl_.get());
  return absl::OkStatus();
}

// ---- Reading and writing

absl::StatusOr<std::size_t> Socket::Write(absl::string_view bytes) {
  full_ = false;
  if (bytes.empty()) return 0;
  if (ssl_ == nullptr) {
    auto taken = Outcome(send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL));
    full_ = taken.ok() && *taken == 0;
    return taken;
  }
  auto taken = Outcome(SSL_write(ssl_.get(), bytes.data(), Clamp(bytes.size())));
  full_ = SSL_want_write(ssl_.get());
  return taken;
}

absl::StatusOr<std::size_t> Socket::Read(char* bytes, std::size_t size) {
  if (ssl_ == nullptr) return Outcome(recv(descriptor_, bytes, size, 0));
  auto read = Outcome(SSL_read(ssl_.get(), bytes, Clamp(size)));
  full_ = full_ || SSL_want_write(ssl_.get());
  return read;
}

absl::StatusOr<std::size_t> Socket::Outcome(std::ptrdiff_t done) const {
  if (done > 0) return static_cast<std::size_t>(done);
  const int error = errno;
  if (ssl_ == nullptr) {
    if (done < 0 && (error == EAGAIN || error == EINTR)) return 0;
    return absl::UnavailableError(done == 0 ? "closed the connection" : std::strerror(error));
  }
  const int why = SSL_get_error(ssl_.get(), static_cast<int>(done));
  if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE) return 0;
  const unsigned long cause = ERR_peek_error();  // NOLINT(google-runtime-int): OpenSSL's type
  ERR_clear_error();
  const char* const reason = cause == 0 ? nullptr : ERR_reason_error_string(cause);
  if (absl::Status refusal = dial_->Refusal(absl::NullSafeStringView(reason)); !refusal.ok())
    return refusal;
  return absl::UnavailableError(reason == nullptr ? "closed the connection" : reason);
}

}  // namespace tenure::grpc_transport
