// Keeps OpenSSL usable during exit().
#ifndef TENURE_BASE_KEEP_OPENSSL_H_
#define TENURE_BASE_KEEP_OPENSSL_H_

#include <openssl/crypto.h>

namespace tenure {

// Initializes OpenSSL without its atexit handler, after which no digest or TLS connection would
// work (OPENSSL_init_crypto(3), OPENSSL_INIT_NO_ATEXIT). That handler would run before the
// destructor of a global Coordinator or Member, and while the library's threads still run. Call
// this just before each use of OpenSSL. An earlier call would break programs that use
// CRYPTO_set_mem_functions(3), which fails after OpenSSL's first use.
inline void KeepOpenSsl() {
  [[maybe_unused]] static const int done = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

}  // namespace tenure

#endif  // TENURE_BASE_KEEP_OPENSSL_H_
