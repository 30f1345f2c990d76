#include "transport/tls/certificate.h"

#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace tenure::net {
namespace {

constexpr int kSecurityBits = 112;  // what kSecurityLevel requires

void FreeNames(GENERAL_NAMES* names) { GENERAL_NAMES_free(names); }

// The subject alternative names of `type`, which is GEN_DNS or GEN_URI.
std::vector<std::string> AlternativeNames(X509* certificate, int type) {
  std::vector<std::string> found;
  const Owned<GENERAL_NAMES, FreeNames> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != type) continue;
    // DNS names and URIs are both IA5 strings (RFC 5280, 4.2.1.6), so `d.ia5` reads either from the
    // union. Embedded zeros stay, so that "orders\0.example.com" is not taken for "orders".
    found.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.ia5)),
                       static_cast<std::size_t>(ASN1_STRING_length(name->d.ia5)));
  }
  return found;
}

// The last common name in UTF-8, or empty. The last is the most specific: CN=Users/CN=alice.
std::string CommonName(X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  int last = -1;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) last = at;
  if (last < 0) return "";
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  if (size < 0) return "";
  std::string name(reinterpret_cast<const char*>(text), static_cast<std::size_t>(size));
  OPENSSL_free(text);
  return name;
}

}  // namespace

std::vector<std::string> DnsNames(X509* certificate) {
  return AlternativeNames(certificate, GEN_DNS);
}

std::vector<std::string> ClientNames(X509* certificate) {
  std::vector<std::string> names = DnsNames(certificate);
  for (std::string& uri : AlternativeNames(certificate, GEN_URI)) names.push_back(std::move(uri));
  if (names.empty()) names.push_back(CommonName(certificate));
  std::erase(names, "");
  return names;
}

std::string Printable(absl::string_view name) {
  constexpr std::size_t kDnsNameBytesMax = 255;
  return absl::CHexEscape(name.substr(0, kDnsNameBytesMax));
}

std::string Describe(X509* certificate) {
  const std::vector<std::string> names = ClientNames(certificate);
  return absl::StrCat("the certificate of ",
                      names.empty() ? "an unnamed subject" : Printable(names.front()));
}

absl::Time TimeOf(const ASN1_TIME* time) {
  std::tm parts = {};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return absl::InfinitePast();
  return absl::FromTM(parts, absl::UTCTimeZone());
}

absl::Time FirstExpiry(const Chain& certificates) {
  absl::Time first = absl::InfiniteFuture();
  for (const std::shared_ptr<X509>& certificate : certificates)
    first = std::min(first, TimeOf(X509_get0_notAfter(certificate.get())));
  return first;
}

std::string DateOf(const ASN1_TIME* time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", TimeOf(time), absl::UTCTimeZone());
}

std::string OutOfDate(const Chain& chain, absl::Time now) {
  for (const auto& certificate : chain) {
    const ASN1_TIME* const begin = X509_get0_notBefore(certificate.get());
    const ASN1_TIME* const end = X509_get0_notAfter(certificate.get());
    if (now >= TimeOf(end)) {
      return absl::StrCat(Describe(certificate.get()), " expired on ", DateOf(end));
    }
    if (now < TimeOf(begin)) {
      return absl::StrCat(Describe(certificate.get()), " is not valid before ", DateOf(begin));
    }
  }
  return "";
}

// Tools for automatic renewal replace a certificate after half or two thirds of its lifetime. So
// this warning appears only if such a renewal has failed.
std::string ExpiresSoon(const Chain& chain, absl::Time now) {
  for (const auto& certificate : chain) {
    const ASN1_TIME* const end = X509_get0_notAfter(certificate.get());
    const absl::Duration lifetime = TimeOf(end) - TimeOf(X509_get0_notBefore(certificate.get()));
    if (TimeOf(end) - now < std::min(lifetime / 5, absl::Hours(30 * 24))) {
      return absl::StrCat(Describe(certificate.get()), " expires on ", DateOf(end));
    }
  }
  return "";
}

std::string TooWeak(const Chain& chain) {
  for (const auto& held : chain) {
    X509* const certificate = held.get();
    const EVP_PKEY* const key = X509_get0_pubkey(certificate);
    if (key != nullptr && EVP_PKEY_get_security_bits(key) < kSecurityBits) {
      return absl::StrCat(Describe(certificate), " is too weak: its key has ",
                          EVP_PKEY_get_bits(key), " bits; use P-256, or RSA with 2048 or more");
    }
    // A root's signature is never verified, so it may be weak.
    if ((X509_get_extension_flags(certificate) & EXFLAG_SS) != 0) continue;
    int digest = NID_undef;
    int bits = 0;
    if (X509_get_signature_info(certificate, &digest, nullptr, &bits, nullptr) == 1 &&
        bits < kSecurityBits) {
      return absl::StrCat(Describe(certificate), " is too weak: it is signed with ",
                          OBJ_nid2sn(digest), "; use SHA-256");
    }
  }
  return "";
}

}  // namespace tenure::net
