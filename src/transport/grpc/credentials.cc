#include "transport/grpc/credentials.h"

#include <grpc/grpc_security_constants.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <grpcpp/version_info.h>

#include <string>
#include <utility>
#include <vector>

#include "transport/grpc/tls_verifier.h"
#include "transport/tls/pem.h"

namespace tenure::net {
namespace {

// How often gRPC's file watcher checks for a new server certificate and key.
constexpr unsigned kRefreshSeconds = 1;

// The other side's certificate and chain, in PEM.
std::string Presented(const ::grpc::AuthContext& other) {
  std::string pem;
  // The leaf comes first. gRPC's chain property does not always include it.
  for (const char* property :
       {GRPC_X509_PEM_CERT_PROPERTY_NAME, GRPC_X509_PEM_CERT_CHAIN_PROPERTY_NAME}) {
    for (const ::grpc::string_ref& part : other.FindPropertyValues(property)) {
      pem.append(part.data(), part.size());
    }
  }
  return pem;
}

using ::grpc::experimental::TlsChannelCredentialsOptions;
using ::grpc::experimental::TlsServerCredentialsOptions;
using CertificateProvider = std::shared_ptr<::grpc::experimental::CertificateProviderInterface>;

// gRPC 1.83 deprecates the older forms of these calls (grpcpp/security/tls_credentials_options.h).
#if GRPC_CPP_VERSION_MAJOR > 1 || GRPC_CPP_VERSION_MINOR >= 83

TlsServerCredentialsOptions ServerOptionsWith(CertificateProvider identity) {
  return TlsServerCredentialsOptions::Create(std::move(identity)).value();
}

void SetCertificates(const TlsContent& content, TlsChannelCredentialsOptions& options) {
  const auto provider = std::make_shared<::grpc::experimental::InMemoryCertificateProvider>();
  // gRPC reports an unusable certificate again when the handshake fails.
  provider->UpdateRoot(content.first_authority).IgnoreError();
  options.set_root_certificate_provider(provider);
  if (content.own.pem.empty()) return;
  const ::grpc::experimental::IdentityKeyOrSignerCertPair own{content.own.pem, content.own.pem};
  provider->UpdateIdentityKeyCertPair(std::vector{own}).IgnoreError();
  options.set_identity_certificate_provider(provider);
}

#else

TlsServerCredentialsOptions ServerOptionsWith(CertificateProvider identity) {
  TlsServerCredentialsOptions options(std::move(identity));
  options.watch_identity_key_cert_pairs();
  return options;
}

void SetCertificates(const TlsContent& content, TlsChannelCredentialsOptions& options) {
  std::vector<::grpc::experimental::IdentityKeyCertPair> identity;
  if (const std::string& own = content.own.pem; !own.empty()) identity.push_back({own, own});
  options.set_certificate_provider(
      std::make_shared<::grpc::experimental::StaticDataCertificateProvider>(content.first_authority,
                                                                            identity));
  if (!identity.empty()) options.watch_identity_key_cert_pairs();
  options.watch_root_certs();
}

#endif

// gRPC 1.51 has no such setting, so its channels offer TLS 1.2 as well. No member accepts that.
void OfferOnlyTls13(auto& options) {
  if constexpr (requires { options.set_min_tls_version(TLS1_3); })
    options.set_min_tls_version(TLS1_3);
}

}  // namespace

std::shared_ptr<::grpc::ServerCredentials> ServerCredentialsOf(
    const std::shared_ptr<const Tls>& tls, const std::shared_ptr<KnownIssuers>& issuers) {
  // No channel may share this provider. When a channel starts to watch the authorities, gRPC stops
  // passing on new certificates (WatchTlsCertificates in grpc_tls_certificate_distributor.cc).
  const std::string copy = tls->PathOfOwn();
  TlsServerCredentialsOptions options =
      ServerOptionsWith(std::make_shared<::grpc::experimental::FileWatcherCertificateProvider>(
          copy.empty() ? tls->files().key : copy, copy.empty() ? tls->files().cert : copy,
          kRefreshSeconds));
  OfferOnlyTls13(options);
  // gRPC accepts any certificate. CheckClient and CheckMember verify it after the handshake, so
  // that the other side can be told the reason for a refusal. TLS still proves possession of the
  // key.
  options.set_cert_request_type(GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_BUT_DONT_VERIFY);
  // This verifier accepts everything. It holds a reference to the Tls object, and so keeps the
  // in-memory file `copy` open for as long as gRPC may read it.
  options.set_certificate_verifier(
      ::grpc::experimental::ExternalCertificateVerifier::Create<TlsVerifier>(
          [tls, issuers](const std::string& pem) {
            if (!pem.empty()) issuers->Learn(CertificatesIn(pem).intact, *tls);
            return absl::OkStatus();
          }));
  return ::grpc::experimental::TlsServerCredentials(options);
}

std::shared_ptr<::grpc::ChannelCredentials> ChannelCredentialsOf(
    const std::shared_ptr<TlsDial>& dial) {
  TlsChannelCredentialsOptions options;
  // Gives gRPC a fixed copy of the certificates. Each channel connects only once, so it need not
  // watch the files for changes.
  SetCertificates(*dial->tls().content(), options);
  OfferOnlyTls13(options);
  // Turns off gRPC's checks of the server's certificate. TlsDial::Verify does them instead, and
  // keeps the reason for a refusal.
  options.set_verify_server_certs(false);
  options.set_check_call_host(false);
  options.set_certificate_verifier(
      ::grpc::experimental::ExternalCertificateVerifier::Create<TlsVerifier>(
          [dial](const std::string& pem) { return dial->Verify(CertificatesIn(pem).intact); }));
  return ::grpc::experimental::TlsCredentials(options);
}

Chain PresentedIn(const ::grpc::AuthContext& other, const KnownIssuers& issuers) {
  const std::string pem = Presented(other);
  Chain chain = pem.empty() ? Chain() : CertificatesIn(pem).intact;
  const std::vector<::grpc::string_ref> resumed =
      other.FindPropertyValues(GRPC_SSL_SESSION_REUSED_PROPERTY);
  if (!chain.empty() && !resumed.empty() && resumed.front() == "true") issuers.AppendTo(chain);
  return chain;
}

}  // namespace tenure::net
