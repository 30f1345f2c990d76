#include "transport/tls/trial_handshake.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace tenure::net {
namespace {

// Without `server_groups`, both sides have the groups of openssl.cnf.
bool ShakesHands(X509* certificate, EVP_PKEY* key, const char* server_groups = nullptr) {
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_method()),
                                                                  SSL_CTX_free);
  // The transports also set the version and the verification themselves.
  if (context == nullptr || SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION) != 1 ||
      SSL_CTX_set_max_proto_version(context.get(), TLS1_3_VERSION) != 1) {
    return false;
  }
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_NONE, nullptr);
  using Ssl = std::unique_ptr<SSL, decltype(&SSL_free)>;
  const Ssl client(SSL_new(context.get()), SSL_free);
  const Ssl server(SSL_new(context.get()), SSL_free);
  BIO* client_end = nullptr;
  BIO* server_end = nullptr;
  if (client == nullptr || server == nullptr ||
      SSL_use_certificate(server.get(), certificate) != 1 ||
      SSL_use_PrivateKey(server.get(), key) != 1 ||
      (server_groups != nullptr && SSL_set1_groups_list(server.get(), server_groups) != 1) ||
      BIO_new_bio_pair(&client_end, 0, &server_end, 0) != 1) {
    return false;
  }
  SSL_set_bio(client.get(), client_end, client_end);
  SSL_set_bio(server.get(), server_end, server_end);
  SSL_set_connect_state(client.get());
  SSL_set_accept_state(server.get());
  // Each side takes at most three turns, and one more for each 17 KiB (BIO_s_bio(3ssl)).
  for (int turn = 0; turn < 32; ++turn) {
    SSL* const side = turn % 2 == 0 ? client.get() : server.get();
    const int result = SSL_do_handshake(side);
    if (result == 1) return true;
    const int error = SSL_get_error(side, result);
    if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) break;
  }
  return false;
}

}  // namespace

absl::Status TryTls13Handshake(X509* certificate, EVP_PKEY* key) {
  ERR_clear_error();
  if (ShakesHands(certificate, key)) return absl::OkStatus();
  const absl::string_view reason =
      absl::NullSafeStringView(ERR_reason_error_string(ERR_peek_error()));
  ERR_clear_error();
  return absl::InvalidArgumentError(absl::StrCat(
      "the certificate does not work with TLS 1.3 on this machine (", reason,
      "); use a key on P-256 or an RSA key, and allow both that key and TLS 1.3 in openssl.cnf"));
}

bool LacksP256(X509* certificate, EVP_PKEY* key) {
  const bool lacks = !ShakesHands(certificate, key, "P-256") && ShakesHands(certificate, key);
  ERR_clear_error();
  return lacks;
}

}  // namespace tenure::net
