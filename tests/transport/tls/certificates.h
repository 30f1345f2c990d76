// Authorities and certificates for tests, made on the spot.
#ifndef TENURE_TESTS_TRANSPORT_TLS_CERTIFICATES_H_
#define TENURE_TESTS_TRANSPORT_TLS_CERTIFICATES_H_

#include <openssl/evp.h>

#include <memory>
#include <string>
#include <vector>

#include "tenure/testing/namespace.h"

namespace tenure::for_testing {

// In PEM.
struct Certificate {
  std::string cert;
  std::string key;
};

// What a certificate says besides its names. Times count from now.
struct Profile {
  int begin_seconds = -7200;
  int end_seconds = 3600;
  std::vector<std::string> common_names = {"somebody"};
  const char* use = nullptr;  // "clientAuth"; null: any
  const char* digest = "SHA256";
  int rsa_bits = 0;  // 0: a key on P-256
};

class Authority {
 public:
  // A root, or an intermediate of `parent`.
  explicit Authority(const std::string& name, const Authority* parent = nullptr);

  const std::string& pem() const { return own_.cert; }
  // `names` as OpenSSL writes them: "DNS:n1.prod,IP:127.0.0.1". A lifetime below zero is over.
  Certificate Issue(const std::string& names, int lifetime_seconds = 3600) const {
    return IssueWith(names, {.end_seconds = lifetime_seconds});
  }
  Certificate IssueWith(const std::string& names, const Profile& profile) const;
  // A revocation list with these certificates, all in PEM. Its successor is due in so many seconds.
  std::string Revoke(const std::vector<std::string>& certificates, int due_seconds = 3600) const;

 private:
  const std::string name_;
  const std::shared_ptr<EVP_PKEY> key_;
  const Certificate own_;
};

// Behind which nobody stands but itself.
Certificate SelfSigned(const std::string& names);

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_TRANSPORT_TLS_CERTIFICATES_H_
