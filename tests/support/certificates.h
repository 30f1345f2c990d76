// Generates authorities and certificates for tests.
#ifndef TENURE_TESTS_SUPPORT_CERTIFICATES_H_
#define TENURE_TESTS_SUPPORT_CERTIFICATES_H_

#include <openssl/evp.h>

#include <memory>
#include <string>
#include <vector>

#include "tenure/testing/namespace.h"

namespace tenure::for_testing {

// A certificate and its private key, in PEM.
struct Certificate {
  std::string cert;
  std::string key;
};

// The properties of a certificate besides its alternative names. Times are relative to now.
struct Profile {
  int begin_seconds = -7200;
  int end_seconds = 3600;
  std::vector<std::string> common_names = {"somebody"};
  const char* use = nullptr;  // the extended key usage, such as "clientAuth"; null: any
  const char* digest = "SHA256";
  int rsa_bits = 0;  // 0: a key on `curve`
  const char* curve = "P-256";
};

class Authority {
 public:
  // Creates a root authority, or an intermediate authority that `parent` has signed.
  explicit Authority(const std::string& name, const Authority* parent = nullptr);

  const std::string& pem() const { return own_.cert; }
  // Issues a certificate for the subject alternative `names`, in OpenSSL's syntax:
  // "DNS:n1.prod,IP:127.0.0.1". A negative lifetime gives an expired certificate.
  Certificate Issue(const std::string& names, int lifetime_seconds = 3600) const {
    return IssueWith(names, {.end_seconds = lifetime_seconds});
  }
  Certificate IssueWith(const std::string& names, const Profile& profile) const;
  // Returns a revocation list with these certificates, all in PEM. Its next update is due in
  // `due_seconds`.
  std::string Revoke(const std::vector<std::string>& certificates, int due_seconds = 3600) const;

 private:
  const std::string name_;
  const std::shared_ptr<EVP_PKEY> key_;
  const Certificate own_;
};

// A certificate that is signed with its own key, and by no authority.
Certificate SelfSigned(const std::string& names);

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_SUPPORT_CERTIFICATES_H_
