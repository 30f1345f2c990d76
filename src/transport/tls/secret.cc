#include "transport/tls/secret.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/kdf.h>
#include <openssl/param_build.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/types/span.h"
#include "base/host_port.h"
#include "base/require.h"
#include "base/text.h"
#include "transport/tls/pem.h"

namespace tenure::net {
namespace {

constexpr char kCurve[] = "P-256";
constexpr char kOrganizationOfSecrets[] = "Tenure secret";
constexpr char kHowToMakeSecret[] =
    "copy the cluster's file, or make a new cluster's with `(umask 077; openssl rand -hex 32 "
    ">FILE)`";

using Name = Owned<X509_NAME, X509_NAME_free>;
using Number = Owned<BIGNUM, BN_clear_free>;

// An X.509 extension in the syntax of x509v3_config(5).
struct Extension {
  int kind = NID_undef;
  std::string value;
};

absl::Status OpenSslFailure(absl::string_view what) {
  const absl::string_view reason =
      absl::NullSafeStringView(ERR_reason_error_string(ERR_peek_error()));
  ERR_clear_error();
  return absl::InternalError(absl::StrCat("OpenSSL cannot make ", what, " (", reason,
                                          "): allow HKDF and P-256 in openssl.cnf"));
}

// Fills `bytes` by HKDF-SHA256, without a salt. `purpose` is the "info" of RFC 5869.
bool Expand(Secret secret, std::string purpose, absl::Span<unsigned char> bytes) {
  const Owned<EVP_KDF, EVP_KDF_free> hkdf(EVP_KDF_fetch(nullptr, OSSL_KDF_NAME_HKDF, nullptr));
  const Owned<EVP_KDF_CTX, EVP_KDF_CTX_free> context(EVP_KDF_CTX_new(hkdf.get()));
  std::string digest = OSSL_DIGEST_NAME_SHA2_256;
  const OSSL_PARAM parameters[] = {
      OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest.data(), 0),
      OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, secret.data(), secret.size()),
      OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, purpose.data(), purpose.size()),
      OSSL_PARAM_construct_end()};
  return context != nullptr &&
         EVP_KDF_derive(context.get(), bytes.data(), bytes.size(), parameters) == 1;
}

// FIPS 186-5, A.2.1: d = (c mod (n - 1)) + 1, where n is the order of the curve, and c has at least
// 64 bits more than n. Null after an error, as with the functions below.
Number PrivateScalarOf(const Secret& secret, const EC_GROUP* curve) {
  std::array<unsigned char, 48> bits = {};
  if (!Expand(secret, "tenure authority key 1", absl::MakeSpan(bits))) return nullptr;
  Number scalar(BN_bin2bn(bits.data(), bits.size(), nullptr));
  const Number modulus(BN_dup(EC_GROUP_get0_order(curve)));
  const Owned<BN_CTX, BN_CTX_free> scratch(BN_CTX_new());
  if (scalar == nullptr || modulus == nullptr || scratch == nullptr) return nullptr;
  BN_set_flags(scalar.get(), BN_FLG_CONSTTIME);
  const bool done = BN_sub_word(modulus.get(), 1) == 1 &&
                    BN_mod(scalar.get(), scalar.get(), modulus.get(), scratch.get()) == 1 &&
                    BN_add_word(scalar.get(), 1) == 1;
  return done ? std::move(scalar) : nullptr;
}

std::shared_ptr<EVP_PKEY> AuthorityKeyOf(const Secret& secret) {
  const Owned<EC_GROUP, EC_GROUP_free> curve(EC_GROUP_new_by_curve_name(EC_curve_nist2nid(kCurve)));
  if (curve == nullptr) return nullptr;
  const Number scalar = PrivateScalarOf(secret, curve.get());
  const Owned<EC_POINT, EC_POINT_free> point(EC_POINT_new(curve.get()));
  std::array<unsigned char, 65> public_key = {};
  if (scalar == nullptr || point == nullptr ||
      EC_POINT_mul(curve.get(), point.get(), scalar.get(), nullptr, nullptr, nullptr) != 1 ||
      EC_POINT_point2oct(curve.get(), point.get(), POINT_CONVERSION_UNCOMPRESSED, public_key.data(),
                         public_key.size(), nullptr) != public_key.size()) {
    return nullptr;
  }

  const Owned<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free> parts(OSSL_PARAM_BLD_new());
  if (parts == nullptr ||
      OSSL_PARAM_BLD_push_utf8_string(parts.get(), OSSL_PKEY_PARAM_GROUP_NAME, kCurve, 0) != 1 ||
      OSSL_PARAM_BLD_push_BN(parts.get(), OSSL_PKEY_PARAM_PRIV_KEY, scalar.get()) != 1 ||
      OSSL_PARAM_BLD_push_octet_string(parts.get(), OSSL_PKEY_PARAM_PUB_KEY, public_key.data(),
                                       public_key.size()) != 1) {
    return nullptr;
  }
  const Owned<OSSL_PARAM, OSSL_PARAM_free> parameters(OSSL_PARAM_BLD_to_param(parts.get()));
  const Owned<EVP_PKEY_CTX, EVP_PKEY_CTX_free> maker(
      EVP_PKEY_CTX_new_from_name(nullptr, "EC", nullptr));
  EVP_PKEY* key = nullptr;
  if (parameters == nullptr || EVP_PKEY_fromdata_init(maker.get()) != 1 ||
      EVP_PKEY_fromdata(maker.get(), &key, EVP_PKEY_KEYPAIR, parameters.get()) != 1) {
    return nullptr;
  }
  return {key, EVP_PKEY_free};
}

// A name without a common name, which rules and quotas would take for a client's name.
Name DistinguishedName(const std::string& organization, const std::string& unit) {
  Name name(X509_NAME_new());
  const auto add = [&name](int part, const std::string& text) {
    return X509_NAME_add_entry_by_NID(name.get(), part, MBSTRING_ASC,
                                      reinterpret_cast<const unsigned char*>(text.c_str()), -1, -1,
                                      0) == 1;
  };
  const bool done = name != nullptr && add(NID_organizationName, organization) &&
                    add(NID_organizationalUnitName, unit);
  return done ? std::move(name) : nullptr;
}

Name AuthorityNameOf(const Secret& secret) {
  std::array<unsigned char, 8> tag = {};
  if (!Expand(secret, "tenure authority name 1", absl::MakeSpan(tag))) return nullptr;
  return DistinguishedName(
      kOrganizationOfSecrets,
      absl::BytesToHexString({reinterpret_cast<const char*>(tag.data()), tag.size()}));
}

// An unsigned certificate that is valid from 1970 on, and never expires (RFC 5280, 4.1.2.5).
std::shared_ptr<X509> DraftCertificate(const X509_NAME* subject, EVP_PKEY* key,
                                       absl::Span<const Extension> extensions) {
  constexpr int kSerialBits = 127;
  std::shared_ptr<X509> draft(X509_new(), X509_free);
  const Number serial(BN_new());
  if (draft == nullptr || serial == nullptr || subject == nullptr || key == nullptr ||
      X509_set_version(draft.get(), X509_VERSION_3) != 1 ||
      BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) != 1 ||
      BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(draft.get())) == nullptr ||
      ASN1_TIME_set_string_X509(X509_getm_notBefore(draft.get()), "19700101000000Z") != 1 ||
      ASN1_TIME_set_string_X509(X509_getm_notAfter(draft.get()), "99991231235959Z") != 1 ||
      X509_set_subject_name(draft.get(), subject) != 1 || X509_set_pubkey(draft.get(), key) != 1) {
    return nullptr;
  }
  for (const auto& [kind, value] : extensions) {
    const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_nconf_nid(nullptr, nullptr, kind, value.c_str()));
    if (extension == nullptr || X509_add_ext(draft.get(), extension.get(), -1) != 1) return nullptr;
  }
  return draft;
}

// Continues a list of alternative names. Empty for a host that is neither an address nor a name, as
// with an IPv6 interface.
std::string FurtherNameFor(const std::string& host) {
  const Owned<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> address(a2i_IPADDRESS(host.c_str()));
  if (address != nullptr) return ",IP:" + host;
  const auto is_in_name = [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("-._", c);
  };
  const std::string name = TlsNameOf(host);
  return !name.empty() && std::ranges::all_of(name, is_in_name) ? ",DNS:" + name : "";
}

bool SignCertificate(X509* draft, const X509_NAME* issuer, EVP_PKEY* key_of_issuer) {
  return draft != nullptr && X509_set_issuer_name(draft, issuer) == 1 &&
         X509_sign(draft, key_of_issuer, EVP_sha256()) > 0;
}

}  // namespace

absl::StatusOr<std::vector<Secret>> SecretsIn(absl::string_view file) {
  if (absl::Status text = TextOfFile(file).status(); !text.ok()) return text;
  // Joined files have byte-order marks in their middle too.
  const std::string text = absl::StrReplaceAll(NormalizeText(file), {{"\ufeff", ""}});
  std::vector<Secret> secrets;
  int number = 0;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    std::string digits(line);
    std::erase_if(digits, absl::ascii_isspace);
    if (digits.empty()) continue;
    if (!std::ranges::all_of(digits, absl::ascii_isxdigit)) {
      return absl::InvalidArgumentError(
          absl::StrCat("has other characters than hexadecimal digits in line ", number,
                       ". Each line has one secret and nothing else: ", kHowToMakeSecret));
    }
    if (digits.size() != 2 * sizeof(Secret)) {
      return absl::InvalidArgumentError(
          absl::StrCat("has ", digits.size(), " digits in line ", number,
                       ". Each line has one secret of 64: ", kHowToMakeSecret));
    }
    if (secrets.size() == kSecretsMax) {
      return absl::InvalidArgumentError(
          absl::StrCat("has more than ", kSecretsMax, " secrets: delete those that are replaced"));
    }
    Require(OPENSSL_hexstr2buf_ex(secrets.emplace_back().data(), sizeof(Secret), nullptr,
                                  digits.c_str(), '\0') == 1,
            "64 hexadecimal digits are 32 bytes");
  }
  if (secrets.empty())
    return absl::InvalidArgumentError(absl::StrCat("has no secret: ", kHowToMakeSecret));
  return secrets;
}

bool ClaimsSecret(X509* certificate) {
  const X509_NAME* const issuer = X509_get_issuer_name(certificate);
  const int at = X509_NAME_get_index_by_NID(issuer, NID_organizationName, -1);
  if (at < 0) return false;
  const ASN1_STRING* const organization = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(issuer, at));
  return absl::string_view(reinterpret_cast<const char*>(ASN1_STRING_get0_data(organization)),
                           static_cast<std::size_t>(ASN1_STRING_length(organization))) ==
         kOrganizationOfSecrets;
}

absl::StatusOr<SecretAuthority> SecretAuthority::Derive(const Secret& secret) {
  SecretAuthority authority;
  authority.secret_ = secret;
  authority.key_ = AuthorityKeyOf(secret);
  const Name name = AuthorityNameOf(secret);
  authority.certificate_ = DraftCertificate(
      name.get(), authority.key_.get(),
      {{NID_basic_constraints, "critical,CA:TRUE"}, {NID_key_usage, "critical,keyCertSign"}});
  if (!SignCertificate(authority.certificate_.get(), name.get(), authority.key_.get()))
    return OpenSslFailure("an authority from the secret");
  return authority;
}

absl::StatusOr<KeyPair> SecretAuthority::Issue(const std::string& member,
                                               const std::string& host) const {
  std::vector<Extension> extensions = {
      {NID_ext_key_usage, member.empty() ? "clientAuth" : "serverAuth,clientAuth"}};
  if (!member.empty())
    extensions.push_back({NID_subject_alt_name, "DNS:" + member + FurtherNameFor(host)});
  const Name subject = DistinguishedName("Tenure", member.empty() ? "client" : "member");
  const std::shared_ptr<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", kCurve),
                                      EVP_PKEY_free);
  const Chain chain = {DraftCertificate(subject.get(), key.get(), extensions)};
  if (!SignCertificate(chain.front().get(), X509_get_subject_name(certificate_.get()), key_.get()))
    return OpenSslFailure("a certificate from the secret");
  return KeyPair{chain, key, ToPem(chain, key.get())};
}

}  // namespace tenure::net
