#include "transport/tls/tls_dial.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tenure/loop.h"
#include "transport/tls/trial_handshake.h"

namespace tenure::net {
namespace {

constexpr absl::Duration kBetweenRechecks = absl::Seconds(1);

constexpr char kNoTls13[] = "does not offer TLS 1.3";

// Maps OpenSSL's error texts (crypto/err/openssl.txt), which gRPC repeats in its message, to
// explanations for users. Members send no alert about a certificate, but a proxy in front of them
// may.
constexpr std::pair<const char*, const char*> kRefusals[] = {
    {"alert protocol version", kNoTls13},
    {"unsupported protocol", kNoTls13},
    {"no protocols available", "needs TLS 1.3, which this machine's openssl.cnf turns off"},
    {"alert handshake failure",
     "refuses the handshake; perhaps it does not offer TLS 1.3, or a group that openssl.cnf "
     "allows"},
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
      requirements_{.host = member.empty() && tls_->files_.secret.empty() ? host : "",
                    .member = member.empty() ? "" : member + tls_->domain_,
                    .server = true},
      recheck_at_(ReadMonotonicClocks() + kBetweenRechecks) {
  if (!tls_->is_member_) tls_->Refresh();
  own_ = tls_->content()->own.chain;
}

absl::Status TlsDial::Verify(const Chain& presented) {
  const std::shared_ptr<const TlsContent> content = tls_->checked_.content();
  absl::StatusOr<Chain> verified = tls_->Verify(content->trust, presented, requirements_);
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

TlsRefusal TlsDial::Refusal(absl::string_view error) const {
  const std::lock_guard lock(mutex_);
  if (!verdict_.ok()) return {verdict_};
  // Normalizes the text, because BoringSSL writes "WRONG_VERSION_NUMBER" where OpenSSL writes
  // "wrong version number".
  std::string words = absl::AsciiStrToLower(error);
  std::ranges::replace(words, '_', ' ');
  if (absl::StrContains(words, "wrong version number")) {
    // Plain text is allowed while a cluster moves to TLS, so this server may offer TLS soon.
    const absl::StatusCode code = tls_->files_.RejectsPlainText()
                                      ? absl::StatusCode::kPermissionDenied
                                      : absl::StatusCode::kUnavailable;
    return {absl::Status(code, "speaks plain text, not TLS"), /*plain_text=*/true};
  }
  for (const auto& [reason, cause] : kRefusals) {
    if (absl::StrContains(words, reason)) return {absl::PermissionDeniedError(cause)};
  }
  const KeyPair own = tls_->content()->own;
  if (absl::StrContains(words, "closed the connection") && !own.chain.empty()) {
    static const bool lacks_p256 = LacksP256(own.chain.front().get(), own.key.get());
    if (lacks_p256) {
      return {
          absl::UnavailableError("closed the connection. A member on grpc needs the group "
                                 "P-256: add it to Groups in this machine's openssl.cnf")};
    }
  }
  return {};
}

absl::Status TlsDial::Recheck(Instant now) {
  std::unique_lock lock(mutex_);
  if (!now.Reached(recheck_at_)) return absl::OkStatus();
  recheck_at_ = now + kBetweenRechecks;
  const Chain server = server_;
  lock.unlock();
  const bool has_secret = !tls_->files_.secret.empty();
  if (!tls_->is_member_ && (has_secret || !tls_->files_.crl.empty())) tls_->Refresh();
  if (has_secret && tls_->content()->own.chain != own_)
    return absl::UnavailableError("connects anew, because secret_file has a new first line");
  const absl::Status current = tls_->Recheck(server);
  return current.ok() ? current : absl::UnavailableError(current.message());
}

}  // namespace tenure::net
