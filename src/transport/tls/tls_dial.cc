#include "transport/tls/tls_dial.h"

#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <openssl/err.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tenure/loop.h"
#include "transport/tls/pem.h"
#include "transport/tls/tls13_only.h"
#include "transport/tls/tls_verifier.h"

namespace tenure::grpc_transport {
namespace {

constexpr absl::Duration kBetweenRechecks = absl::Seconds(1);

constexpr char kSpeaksPlainText[] = "speaks plain text, not TLS";
constexpr char kNoTls13[] = "does not offer TLS 1.3";

// Maps OpenSSL's error texts (crypto/err/openssl.txt), which gRPC repeats in its message, to
// explanations for users. Members send no alert about a certificate, but a proxy in front of them
// may.
constexpr std::pair<const char*, const char*> kRefusals[] = {
    {"wrong version number", kSpeaksPlainText},
    {"alert protocol version", kNoTls13},
    {"unsupported protocol", kNoTls13},
    {"alert handshake failure", "refuses the handshake; perhaps it does not offer TLS 1.3"},
    {"alert certificate required", "asks for a certificate: give tls_cert and tls_key"},
    {"alert unknown ca", "does not trust the authority of tls_cert"},
    {"alert certificate expired", "refuses tls_cert as expired"},
    {"alert certificate revoked", "refuses tls_cert as revoked"},
    {"alert certificate unknown", "refuses tls_cert"},
    {"alert unsupported certificate", "refuses tls_cert"},
    {"alert bad certificate", "refuses tls_cert"},
};

}  // namespace

TlsDial::TlsDial(std::shared_ptr<const Tls> tls, const std::string& host, const std::string& member)
    : tls_(std::move(tls)),
      requirements_{.host = member.empty() ? host : "",
                    .member = member.empty() ? "" : member + tls_->domain_,
                    .server = true},
      recheck_at_(ReadMonotonicClocks() + kBetweenRechecks) {
  if (!tls_->is_member_) tls_->Refresh();
}

std::shared_ptr<::grpc::ChannelCredentials> TlsDial::Credentials() {
  const std::shared_ptr<const TlsContent> content = tls_->checked_.content();
  ::grpc::experimental::TlsChannelCredentialsOptions options;
  // Gives gRPC a fixed copy of the certificates. Each channel connects only once, so it need not
  // watch the files for changes.
  std::vector<::grpc::experimental::IdentityKeyCertPair> identity;
  if (const std::string& own = content->own.pem; !own.empty()) identity.push_back({own, own});
  options.set_certificate_provider(
      std::make_shared<::grpc::experimental::StaticDataCertificateProvider>(
          content->first_authority + DemandTls13(options), identity));
  if (!identity.empty()) options.watch_identity_key_cert_pairs();
  options.watch_root_certs();
  // Turns off gRPC's checks of the server's certificate. TlsDial::Verify does them instead, and
  // keeps the reason for a refusal.
  options.set_verify_server_certs(false);
  options.set_check_call_host(false);
  options.set_certificate_verifier(
      ::grpc::experimental::ExternalCertificateVerifier::Create<TlsVerifier>(
          [self = shared_from_this()](const std::string& pem) {
            return self->Verify(CertificatesIn(pem).intact);
          }));
  return ::grpc::experimental::TlsCredentials(options);
}

Owned<SSL, SSL_free> TlsDial::NewSsl() {
  const Owned<SSL_CTX, SSL_CTX_free> context(SSL_CTX_new(TLS_client_method()));
  SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION);
  // The hello has a key share for the first group. P-256 saves a round trip with gRPC's servers
  // (net/first_bytes.h).
  SSL_CTX_set1_groups_list(context.get(), "P-256:X25519:P-384");
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  const auto verify = [](X509_STORE_CTX* check, void* dial) {
    Chain presented;  // the server's certificate, then its issuers; OpenSSL keeps owning them
    STACK_OF(X509)* const sent = X509_STORE_CTX_get0_untrusted(check);
    for (int i = 0; i < sk_X509_num(sent); ++i) {
      presented.emplace_back(sk_X509_value(sent, i), [](X509* /*borrowed*/) {});
    }
    if (static_cast<TlsDial*>(dial)->Verify(presented).ok()) return 1;
    X509_STORE_CTX_set_error(check, X509_V_ERR_APPLICATION_VERIFICATION);
    return 0;
  };
  SSL_CTX_set_cert_verify_callback(context.get(), verify, this);
  Owned<SSL, SSL_free> ssl(SSL_new(context.get()));
  const KeyPair own = tls_->checked_.content()->own;
  if (ssl == nullptr || own.chain.empty()) return ssl;
  const bool taken = SSL_use_certificate(ssl.get(), own.chain.front().get()) == 1 &&
                     SSL_use_PrivateKey(ssl.get(), own.key.get()) == 1 &&
                     std::all_of(own.chain.begin() + 1, own.chain.end(), [&](const auto& issuer) {
                       return SSL_add1_chain_cert(ssl.get(), issuer.get()) == 1;
                     });
  ERR_clear_error();
  return taken ? std::move(ssl) : nullptr;
}

absl::Status TlsDial::Verify(const Chain& presented) {
  const std::shared_ptr<const TlsContent> content = tls_->checked_.content();
  absl::StatusOr<Chain> verified = content->trust.Verify(presented, requirements_);
  const std::lock_guard lock(mutex_);
  verdict_ = verified.status();
  if (verified.ok()) {
    server_ = *std::move(verified);
    // A client has no log, so the error also names its own unusable TLS file.
  } else if (!content->fault.ok()) {
    verdict_ = absl::PermissionDeniedError(
        absl::StrCat(verdict_.message(), "; ", content->fault.message()));
  }
  return verdict_;
}

absl::Status TlsDial::Refusal(absl::string_view error) const {
  const std::lock_guard lock(mutex_);
  if (!verdict_.ok()) return verdict_;
  // Normalizes the text, because BoringSSL writes "WRONG_VERSION_NUMBER" where OpenSSL writes
  // "wrong version number".
  std::string words = absl::AsciiStrToLower(error);
  std::replace(words.begin(), words.end(), '_', ' ');
  for (const auto& [reason, cause] : kRefusals) {
    if (absl::StrContains(words, reason)) return absl::PermissionDeniedError(cause);
  }
  return absl::OkStatus();
}

absl::Status TlsDial::Recheck(Instant now) {
  std::unique_lock lock(mutex_);
  if (!now.Reached(recheck_at_)) return absl::OkStatus();
  recheck_at_ = now + kBetweenRechecks;
  const Chain server = server_;
  lock.unlock();
  if (!tls_->is_member_ && !tls_->files_.crl.empty()) tls_->Refresh();
  const absl::Status current = tls_->Recheck(server);
  return current.ok() ? current : absl::UnavailableError(current.message());
}

bool SpeaksPlainText(const absl::Status& refusal) {
  return absl::IsPermissionDenied(refusal) && absl::EndsWith(refusal.message(), kSpeaksPlainText);
}

}  // namespace tenure::grpc_transport
