// Generates the first message of a TLS client, for tests of protocol detection and handshakes.
#ifndef TENURE_TESTS_TRANSPORT_TLS_CLIENT_HELLO_H_
#define TENURE_TESTS_TRANSPORT_TLS_CLIENT_HELLO_H_

#include <openssl/ssl.h>

#include <string>

#include "tenure/testing/namespace.h"

namespace tenure::for_testing {

// Returns a ClientHello with a key share for the first of `groups`.
inline std::string ClientHello(int newest_version, const char* groups = "P-256") {
  SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
  SSL_CTX_set_max_proto_version(context, newest_version);
  SSL_CTX_set1_groups_list(context, groups);
  SSL* const ssl = SSL_new(context);
  SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_connect(ssl);
  char* bytes = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(SSL_get_wbio(ssl), &bytes));
  std::string hello(bytes, size);
  SSL_free(ssl);
  SSL_CTX_free(context);
  return hello;
}

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_TRANSPORT_TLS_CLIENT_HELLO_H_
