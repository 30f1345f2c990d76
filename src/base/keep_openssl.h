// Keeps OpenSSL usable during exit(). Each part of the library that calls OpenSSL includes this.
#ifndef TENURE_BASE_KEEP_OPENSSL_H_
#define TENURE_BASE_KEEP_OPENSSL_H_

#include <openssl/crypto.h>

namespace tenure {

// OpenSSL's first use registers an atexit handler, after which no digest or TLS connection works
// (OPENSSL_init_crypto(3), OPENSSL_INIT_NO_ATEXIT). That handler would run before the destructor of
// a global Coordinator or Member, and beside the library's threads. The program's own use of
// OpenSSL may be the first. So the option is set when the library is loaded. It loads no
// configuration.
inline const int kOpenSslKept = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

}  // namespace tenure

#endif  // TENURE_BASE_KEEP_OPENSSL_H_
