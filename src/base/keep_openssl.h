// Keeps OpenSSL usable during exit().
#ifndef TENURE_BASE_KEEP_OPENSSL_H_
#define TENURE_BASE_KEEP_OPENSSL_H_

#include <openssl/crypto.h>

namespace tenure {

// OpenSSL's first use registers an atexit handler, after which no digest or TLS connection works
// (OPENSSL_init_crypto(3), OPENSSL_INIT_NO_ATEXIT). That handler would run before the destructor of
// a global Coordinator or Member, and beside the library's threads. So each part calls this before
// it uses OpenSSL. Not earlier, because CRYPTO_set_mem_functions(3) fails after the first use.
inline void KeepOpenSsl() {
  [[maybe_unused]] static const int done = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

}  // namespace tenure

#endif  // TENURE_BASE_KEEP_OPENSSL_H_
