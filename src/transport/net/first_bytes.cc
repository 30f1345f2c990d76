#include "transport/net/first_bytes.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <memory>

namespace tenure::net {
namespace {

// Whether the ClientHello has a key share for P-256. Each share in its list is a group, a length
// and a key (RFC 8446, 4.2.8).
bool HasKeyForP256(SSL* ssl) {
  constexpr int kP256 = 0x17;
  const unsigned char* shares = nullptr;
  std::size_t size = 0;
  SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_key_share, &shares, &size);
  for (std::size_t i = 2; i + 3 < size; i += 4 + (shares[i + 2] << 8 | shares[i + 3])) {
    if ((shares[i] << 8 | shares[i + 1]) == kP256) return true;
  }
  return false;
}

// OpenSSL's callback for a complete ClientHello. Derives the Protocol from the offered versions
// (RFC 8446, 4.2.1) and key shares, and stops the handshake before any key is computed.
int OnClientHello(SSL* ssl, int* /*alert*/, void* /*argument*/) {
  Protocol& protocol = *static_cast<Protocol*>(SSL_get_app_data(ssl));
  protocol = Protocol::kOlderTls;
  const unsigned char* versions = nullptr;
  std::size_t size = 0;
  SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_supported_versions, &versions, &size);
  for (std::size_t i = 1; i + 1 < size; i += 2) {
    if ((versions[i] << 8 | versions[i + 1]) == TLS1_3_VERSION) protocol = Protocol::kTls13;
  }
  if (protocol == Protocol::kTls13 && !HasKeyForP256(ssl)) protocol = Protocol::kTls13TwoHellos;
  return SSL_CLIENT_HELLO_RETRY;
}

}  // namespace

Protocol DetectProtocol(absl::string_view first_bytes) {
  if (first_bytes.empty()) return Protocol::kUnknownYet;
  // TLS begins with a record of type 22 (RFC 8446, 5.1), HTTP/2 in plain text with "PRI" (RFC 9113,
  // 3.4).
  if (first_bytes.front() != SSL3_RT_HANDSHAKE) return Protocol::kPlainText;
  static SSL_CTX* const context = [] {
    SSL_CTX* const made = SSL_CTX_new(TLS_server_method());
    if (made != nullptr) SSL_CTX_set_client_hello_cb(made, OnClientHello, nullptr);
    return made;
  }();
  const std::unique_ptr<SSL, decltype(&SSL_free)> ssl(SSL_new(context), SSL_free);
  if (ssl == nullptr) return Protocol::kInvalidTls;
  BIO* const in = BIO_new_mem_buf(first_bytes.data(), static_cast<int>(first_bytes.size()));
  BIO* const out = BIO_new(BIO_s_null());
  SSL_set_bio(ssl.get(), in, out);
  if (in == nullptr || out == nullptr) return Protocol::kInvalidTls;
  BIO_set_mem_eof_return(in, -1);  // the buffer's end means "retry", not EOF
  Protocol protocol = Protocol::kInvalidTls;
  if (SSL_set_app_data(ssl.get(), &protocol) != 1) return protocol;
  const bool wants_more = SSL_get_error(ssl.get(), SSL_accept(ssl.get())) == SSL_ERROR_WANT_READ;
  ERR_clear_error();
  return wants_more && first_bytes.size() < kFirstBytesMax ? Protocol::kUnknownYet : protocol;
}

}  // namespace tenure::net
