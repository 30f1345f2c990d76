// https://docs.openssl.org/3.0/man3/EVP_DigestInit/
#include "base/sha256.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include "absl/strings/escaping.h"
#include "base/keep_openssl.h"
#include "base/require.h"

namespace tenure {
namespace {

constexpr char kNoSha256[] =
    "OpenSSL offers no SHA-256: activate the provider that openssl.cnf asks for, or name another "
    "file in OPENSSL_CONF. On a FIPS host, C and Python need the library that uses the system's "
    "OpenSSL (docs/use/c.md)";

// Null after a failure.
EVP_MD_CTX* BeginSha256() {
  KeepOpenSsl();
  EVP_MD_CTX* const context = EVP_MD_CTX_new();
  if (context != nullptr && EVP_DigestInit_ex(context, EVP_sha256(), nullptr) == 1) return context;
  EVP_MD_CTX_free(context);
  ERR_clear_error();
  return nullptr;
}

}  // namespace

absl::Status CheckSha256() {
  EVP_MD_CTX* const context = BeginSha256();
  if (context == nullptr) return absl::FailedPreconditionError(kNoSha256);
  EVP_MD_CTX_free(context);
  return absl::OkStatus();
}

Sha256::Sha256() : context_(BeginSha256(), EVP_MD_CTX_free) {
  Require(context_ != nullptr, kNoSha256);
}

void Sha256::Add(absl::string_view bytes) {
  Require(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1, kNoSha256);
}

std::string Sha256::Finish() {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  auto* const out = reinterpret_cast<unsigned char*>(digest.data());
  Require(EVP_DigestFinal_ex(context_.get(), out, nullptr) == 1, kNoSha256);
  return digest;
}

std::string Sha256Of(absl::string_view bytes) {
  Sha256 sha256;
  sha256.Add(bytes);
  return sha256.Finish();
}

std::string HexSha256Of(absl::string_view bytes) { return absl::BytesToHexString(Sha256Of(bytes)); }

}  // namespace tenure
