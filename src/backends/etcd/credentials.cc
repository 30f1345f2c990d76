#include "backends/etcd/credentials.h"

#include <openssl/err.h>
#include <openssl/x509.h>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/keep_openssl.h"
#include "base/text.h"
#include "transport/tls/pem.h"
#include "transport/tls/tls_files.h"

namespace tenure::etcd {
namespace {

absl::Status InFile(const char* option, const std::string& file, absl::string_view fault) {
  return absl::InvalidArgumentError(absl::StrCat(option, ": '", file, "' ", fault));
}

absl::StatusOr<net::Chain> ReadCertificates(const char* option, const std::string& file,
                                            bool first) {
  const absl::StatusOr<std::string> bytes = net::ReadOptionFile(option, file, first);
  if (!bytes.ok()) return bytes.status();
  const net::Decoded<X509> certificates = net::CertificatesIn(*bytes);
  if (!certificates.fault.ok()) return InFile(option, file, certificates.fault.message());
  return certificates.intact;
}

}  // namespace

Credentials::Credentials(const ConnectOptions& options) : options_(options) {
  options_.coordinator = {};
}

absl::Status Credentials::Load() {
  if (options_.tls_cert.empty() != options_.tls_key.empty())
    return absl::InvalidArgumentError("tls_cert and tls_key go together: give both, or neither");
  if (options_.tls_ca.empty() &&
      (options_.require_tls.value_or(false) || !options_.tls_cert.empty()))
    return absl::InvalidArgumentError("TLS needs tls_ca, the authority of etcd's certificates");
  if (options_.user.empty() != options_.password_file.empty())
    return absl::InvalidArgumentError("user and password_file go together: give both, or neither");
  const absl::Status tls = LoadTls(/*first=*/true);
  return tls.ok() ? LoadPassword(/*first=*/true) : tls;
}

std::shared_ptr<::grpc::ChannelCredentials> Credentials::ForChannel() {
  LoadTls(/*first=*/false).IgnoreError();
  return channel_;
}

std::string Credentials::Password() {
  LoadPassword(/*first=*/false).IgnoreError();
  return password_;
}

// gRPC has no codes for these failures. If etcd refuses the client, gRPC reports only that the
// connection ended before it was ready, and its words depend on the timing.
std::string Credentials::Advice(absl::string_view failure) const {
  const auto says = [failure](absl::string_view text) { return absl::StrContains(failure, text); };
  if (says("certificate verify failed") || says("CERTIFICATE_VERIFY_FAILED"))
    return "tls_ca is not the authority of etcd's certificate, or that certificate has expired";
  if (says("is not in peer certificate") || says("Hostname Verification"))
    return "etcd's certificate does not name this endpoint: use a name or address that it has";
  const bool hung_up = says("Socket closed") || says("Endpoint read failed") ||
                       says("reset by peer") || says("Broken pipe") || says("andshake") ||
                       says("TSI_");
  if (!says("failed to connect") || !hung_up) return "";
  if (options_.tls_ca.empty()) return "if etcd serves TLS there, give tls_ca";
  if (options_.tls_cert.empty())
    return "check that etcd serves TLS there, and give tls_cert and tls_key if it requires them";
  return "check that etcd serves TLS there, and that etcd trusts tls_cert";
}

// gRPC gets only what was checked here. With a damaged file, it would fail each handshake without
// saying which file is wrong.
absl::Status Credentials::LoadTls(bool first) {
  if (options_.tls_ca.empty()) return absl::OkStatus();
  KeepOpenSsl();
  const absl::StatusOr<net::Chain> authorities = ReadCertificates("tls_ca", options_.tls_ca, first);
  if (!authorities.ok()) return authorities.status();
  ::grpc::SslCredentialsOptions tls{.pem_root_certs = net::ToPem(*authorities)};
  if (!options_.tls_cert.empty()) {
    const absl::StatusOr<net::Chain> chain = ReadCertificates("tls_cert", options_.tls_cert, first);
    if (!chain.ok()) return chain.status();
    const absl::StatusOr<std::string> bytes =
        net::ReadOptionFile("tls_key", options_.tls_key, first);
    if (!bytes.ok()) return bytes.status();
    const absl::StatusOr<std::shared_ptr<EVP_PKEY>> key = net::KeyIn(*bytes);
    if (!key.ok()) return InFile("tls_key", options_.tls_key, key.status().message());
    const bool matches = X509_check_private_key(chain->front().get(), key->get()) == 1;
    ERR_clear_error();
    if (!matches) return InFile("tls_key", options_.tls_key, "is not the key of tls_cert");
    tls.pem_cert_chain = net::ToPem(*chain);
    tls.pem_private_key = net::ToPem({}, key->get());
  }
  channel_ = ::grpc::SslCredentials(tls);
  return absl::OkStatus();
}

absl::Status Credentials::LoadPassword(bool first) {
  if (options_.password_file.empty()) return absl::OkStatus();
  const absl::StatusOr<std::string> bytes =
      net::ReadOptionFile("password_file", options_.password_file, first);
  if (!bytes.ok()) return bytes.status();
  if (const absl::Status valid = TextOfFile(*bytes).status(); !valid.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("password_file: '", options_.password_file, "' ", valid.message()));
  }
  // Drops the line end and blank last lines. A space in the password's own line may belong to it.
  const std::string text = NormalizeText(*bytes);
  const std::size_t last = text.find_last_not_of(" \t\n");
  password_ = text.substr(0, text.find('\n', last == text.npos ? 0 : last));
  return absl::OkStatus();
}

}  // namespace tenure::etcd
