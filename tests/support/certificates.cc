#include "tests/support/certificates.h"

#include <openssl/bio.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "base/keep_openssl.h"

namespace tenure::for_testing {
namespace {

template <typename Write>
std::string ToPem(Write write) {
  BIO* const out = BIO_new(BIO_s_mem());
  write(out);
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(out, &bytes);
  std::string pem(bytes, static_cast<std::size_t>(size));
  BIO_free(out);
  return pem;
}

std::shared_ptr<X509_NAME> NameOf(const std::vector<std::string>& common_names) {
  std::shared_ptr<X509_NAME> all(X509_NAME_new(), X509_NAME_free);
  for (const std::string& name : common_names) {
    X509_NAME_add_entry_by_txt(all.get(), "CN", MBSTRING_ASC,
                               reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
  }
  return all;
}

std::shared_ptr<EVP_PKEY> NewKey(const Profile& profile = {}) {
  KeepOpenSsl();  // must come before the test's first use of OpenSSL
  return {profile.rsa_bits == 0 ? EVP_EC_gen(profile.curve) : EVP_RSA_gen(profile.rsa_bits),
          EVP_PKEY_free};
}

void AddExtension(X509* certificate, int extension, const char* value) {
  X509_EXTENSION* const added = X509V3_EXT_conf_nid(nullptr, nullptr, extension, value);
  X509_add_ext(certificate, added, -1);
  X509_EXTENSION_free(added);
}

// Makes a certificate for `key`, signed with `issuer_key` in the name of `issuer`.
Certificate Make(const Profile& profile, EVP_PKEY* key, const std::string& issuer,
                 EVP_PKEY* issuer_key, int extension, const std::string& value) {
  static long serial = 0;
  X509* const certificate = X509_new();
  X509_set_version(certificate, 2);
  ASN1_INTEGER_set(X509_get_serialNumber(certificate), ++serial);
  X509_gmtime_adj(X509_getm_notBefore(certificate), profile.begin_seconds);
  X509_gmtime_adj(X509_getm_notAfter(certificate), profile.end_seconds);
  X509_set_subject_name(certificate, NameOf(profile.common_names).get());
  X509_set_issuer_name(certificate, NameOf({issuer}).get());
  X509_set_pubkey(certificate, key);
  AddExtension(certificate, extension, value.c_str());
  if (profile.use != nullptr) AddExtension(certificate, NID_ext_key_usage, profile.use);
  X509_sign(certificate, issuer_key, EVP_get_digestbyname(profile.digest));
  Certificate made = {.cert = ToPem([&](BIO* out) { PEM_write_bio_X509(out, certificate); }),
                      .key = ToPem([&](BIO* out) {
                        PEM_write_bio_PrivateKey(out, key, nullptr, nullptr, 0, nullptr, nullptr);
                      })};
  X509_free(certificate);
  return made;
}

}  // namespace

Authority::Authority(const std::string& name, const Authority* parent)
    : name_(name),
      key_(NewKey()),
      own_(Make({.common_names = {name}}, key_.get(), parent == nullptr ? name : parent->name_,
                (parent == nullptr ? key_ : parent->key_).get(), NID_basic_constraints,
                "critical,CA:TRUE")) {}

Certificate Authority::IssueWith(const std::string& names, const Profile& profile) const {
  return Make(profile, NewKey(profile).get(), name_, key_.get(), NID_subject_alt_name, names);
}

std::string Authority::Revoke(const std::vector<std::string>& certificates, int due_seconds) const {
  X509_CRL* const list = X509_CRL_new();
  X509_CRL_set_issuer_name(list, NameOf({name_}).get());
  ASN1_TIME* const time = X509_gmtime_adj(nullptr, due_seconds);
  X509_CRL_set1_nextUpdate(list, time);
  X509_CRL_set1_lastUpdate(list, X509_gmtime_adj(time, -7200));
  for (const std::string& pem : certificates) {
    BIO* const in = BIO_new_mem_buf(pem.c_str(), -1);
    X509* const certificate = PEM_read_bio_X509(in, nullptr, nullptr, nullptr);
    X509_REVOKED* const entry = X509_REVOKED_new();
    X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(certificate));
    X509_REVOKED_set_revocationDate(entry, time);
    X509_CRL_add0_revoked(list, entry);
    X509_free(certificate);
    BIO_free(in);
  }
  ASN1_TIME_free(time);
  X509_CRL_sign(list, key_.get(), EVP_sha256());
  std::string pem = ToPem([&](BIO* out) { PEM_write_bio_X509_CRL(out, list); });
  X509_CRL_free(list);
  return pem;
}

Certificate SelfSigned(const std::string& names) {
  const std::shared_ptr<EVP_PKEY> key = NewKey();
  return Make({}, key.get(), "somebody", key.get(), NID_subject_alt_name, names);
}

}  // namespace tenure::for_testing
