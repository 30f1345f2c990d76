#include "transport/tls/tls.h"

#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/keep_openssl.h"
#include "transport/tls/secret.h"
#include "transport/tls/trial_handshake.h"

namespace tenure::net {

absl::StatusOr<std::shared_ptr<Tls>> Tls::Load(const TlsFiles& files) {
  if (!files.UsesTls()) {
    if (!files.RejectsPlainText()) return nullptr;
    return absl::InvalidArgumentError(
        "TLS is required: give secret_file, or tls_cert, tls_key and tls_ca");
  }
  if (!files.secret.empty() && files.HasCertificateFiles()) {
    return absl::InvalidArgumentError(
        "secret_file replaces tls_cert, tls_key, tls_ca, tls_member_ca and tls_crl: give either "
        "the secret or those files");
  }
  if (const absl::Status path = CheckIsNoSecret(files.secret); !path.ok())
    return absl::InvalidArgumentError(absl::StrCat("secret_file: ", path.message()));
  KeepOpenSsl();
  std::shared_ptr<Tls> tls(new Tls(files));
  if (absl::Status read = tls->checked_.Refresh(); !read.ok()) return read;
  return tls;
}

absl::Status Tls::BeginAs(const std::string& member, const std::string& host) {
  if (!files_.secret.empty()) {
    domain_ = kDomainOfSecrets;
    checked_.RenewAs(member + domain_, host);
    Refresh();
    return DnsNames(content()->own.chain.front().get()).empty() ? fault() : BeginServer();
  }
  const std::shared_ptr<const TlsContent> content = checked_.content();
  const Chain& own = content->own.chain;
  // Finds this member's longest DNS name. Certificates often list n1, n1.tenure and
  // n1.tenure.prod.svc, and only the longest name tells clusters apart.
  std::string full = member;
  bool found = false;
  for (const std::string& name :
       own.empty() ? std::vector<std::string>() : DnsNames(own.front().get())) {
    if (!absl::StartsWithIgnoreCase(name + ".", full + ".")) continue;
    full = name;
    found = true;
  }
  if (!found) {
    return absl::InvalidArgumentError(absl::StrCat(
        "tls_cert: '", files_.cert, "' is not the certificate of member ", member,
        ": it needs the DNS name ", member, ".DOMAIN, with one DOMAIN for the cluster"));
  }
  if (absl::Status usable = BeginServer(); !usable.ok()) return usable;
  domain_ = full.substr(member.size());
  checked_.RenewAs(full);
  return absl::OkStatus();
}

absl::Status Tls::BeginServer() {
  const std::shared_ptr<const TlsContent> content = checked_.content();
  const Chain& own = content->own.chain;
  if (own.empty()) return absl::InvalidArgumentError("tls_cert: a server needs a certificate");
  absl::Status usable = CheckUseByMember(own.front().get());
  if (usable.ok()) usable = TryTls13Handshake(own.front().get(), content->own.key.get());
  if (!usable.ok()) {
    return absl::InvalidArgumentError(
        files_.secret.empty() ? absl::StrCat("tls_cert: in '", files_.cert, "' ", usable.message())
                              : absl::StrCat("secret_file: ", usable.message()));
  }
  is_member_ = true;
  return absl::OkStatus();
}

std::string Tls::Warning() const {
  const std::shared_ptr<const TlsContent> content = checked_.content();
  const absl::StatusOr<Chain> own = checked_.VerifyOwn(content->trust, content->own.chain);
  const absl::Time now = absl::Now();  // wall-clock: certificates state their lifetime in dates
  const std::string fault = own.ok() ? ExpiresSoon(*own, now) : std::string(own.status().message());
  std::vector<std::string> warnings;
  if (!fault.empty()) warnings.push_back("needs a new certificate: " + fault);
  if (const std::string overdue = content->trust.OverdueList(); !overdue.empty()) {
    warnings.push_back("needs a new tls_crl: " + overdue);
  }
  return absl::StrJoin(warnings, "; ");
}

absl::StatusOr<Chain> Tls::Verify(const Trust& trust, const Chain& presented,
                                  const Requirements& required) const {
  absl::StatusOr<Chain> verified = trust.Verify(presented, required);
  if (verified.ok() || presented.empty()) return verified;
  const bool has_secret = !files_.secret.empty();
  if (has_secret != ClaimsSecret(presented.front().get())) {
    return absl::PermissionDeniedError(
        "one side has a secret, and the other has certificates: give both the same secret_file");
  }
  if (!has_secret || trust.Verify(presented, {}).ok()) return verified;
  return absl::PermissionDeniedError(
      "the two sides have different secrets. If both belong to one cluster, give them the same "
      "secret_file");
}

absl::StatusOr<Chain> Tls::CheckClient(const Chain& presented) const {
  return Verify(content()->trust, presented, {});
}

absl::StatusOr<Chain> Tls::CheckMember(const Chain& presented, absl::string_view name) const {
  return Verify(content()->trust, presented, {.member = absl::StrCat(name, domain_)});
}

absl::Status Tls::Recheck(const Chain& chain) const {
  const auto content = checked_.content();
  absl::Status current = content->trust.Recheck(chain);
  if (!current.ok()) return current;
  absl::Status trusted = content->trust.CheckAuthority(chain);
  if (trusted.ok() || files_.secret.empty()) return trusted;
  return absl::PermissionDeniedError("its secret is no longer in secret_file");
}

}  // namespace tenure::net
