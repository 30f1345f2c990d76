#include "transport/tls/trust.h"

#include <openssl/err.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/host_port.h"
#include "base/require.h"
#include "transport/net/resolver.h"

namespace tenure::net {
namespace {

absl::Time WallClock() {
  return absl::Now();  // wall-clock: certificates state their lifetime in dates
}

void FreeStack(STACK_OF(X509) * stack) { sk_X509_free(stack); }

absl::StatusOr<Chain> BuildChain(X509_STORE* authorities, const Chain& intermediates,
                                 const Chain& presented, bool server) {
  const Owned<STACK_OF(X509), FreeStack> behind(sk_X509_new_null());
  const Owned<X509_STORE_CTX, X509_STORE_CTX_free> check(X509_STORE_CTX_new());
  bool is_prepared = behind != nullptr && check != nullptr;
  for (const Chain* const chain : {&intermediates, &presented}) {
    for (const auto& certificate : *chain)
      is_prepared = is_prepared && sk_X509_push(behind.get(), certificate.get()) > 0;
  }
  if (!is_prepared ||
      X509_STORE_CTX_init(check.get(), authorities, presented.front().get(), behind.get()) != 1 ||
      X509_STORE_CTX_set_default(check.get(), server ? "ssl_server" : "ssl_client") != 1) {
    ERR_clear_error();
    return absl::PermissionDeniedError("OpenSSL has no memory to verify a certificate");
  }
  // Trusts an intermediate in the store without its root (X509_VERIFY_PARAM_set_flags(3)).
  X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_PARTIAL_CHAIN);
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check.get()), kSecurityLevel);
  if (X509_verify_cert(check.get()) != 1) {
    ERR_clear_error();
    return absl::PermissionDeniedError(absl::StrCat(
        Describe(presented.front().get()),
        " is rejected: ", X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()))));
  }
  Chain verified;
  STACK_OF(X509)* const built = X509_STORE_CTX_get0_chain(check.get());
  for (int i = 0; i < sk_X509_num(built); ++i) verified.push_back(Shared(sk_X509_value(built, i)));
  return verified;
}

bool IsValidForHost(X509* certificate, const std::string& host) {
  if (IsIpAddress(host)) return X509_check_ip_asc(certificate, host.c_str(), 0) == 1;
  const auto has = [certificate](const std::string& name) {
    return X509_check_host(certificate, name.data(), name.size(),
                           X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, nullptr) == 1;
  };
  return has(TlsNameOf(host)) || has(host);
}

// Ignores wildcards and the subject's common name, so "*.DOMAIN" matches no member.
bool IsValidForMember(X509* certificate, const std::string& name) {
  return X509_check_host(certificate, name.data(), name.size(),
                         X509_CHECK_FLAG_NO_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT,
                         nullptr) == 1;
}

}  // namespace

absl::Status CheckUseByMember(X509* certificate) {
  if (X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, /*ca=*/0) == 1) {
    return absl::OkStatus();
  }
  return absl::PermissionDeniedError(absl::StrCat(
      Describe(certificate), " is for clients only; a member's must allow serverAuth too"));
}

// With X509_V_FLAG_PARTIAL_CHAIN a chain ends at the first certificate in the store. Name
// constraints and revocations above that certificate would be ignored. So the store gets only the
// topmost authorities.
Trust::Authorities Trust::SplitAnchors(const Chain& all) {
  Authorities sorted{.anchors = {X509_STORE_new(), X509_STORE_free}, .all = all};
  for (const auto& each : all) {
    const auto issued_it = [&each](const auto& issuer) {
      return X509_check_issued(issuer.get(), each.get()) == X509_V_OK;
    };
    if (issued_it(each) || std::ranges::none_of(all, issued_it)) {
      Require(X509_STORE_add_cert(sorted.anchors.get(), each.get()) == 1, "OpenSSL gets memory");
    } else {
      sorted.intermediates.push_back(each);
    }
  }
  return sorted;
}

void Trust::SetAuthorities(const Chain& authorities) { authorities_ = SplitAnchors(authorities); }

void Trust::SetMemberAuthorities(const Chain& authorities) {
  member_authorities_ = SplitAnchors(authorities);
}

void Trust::SetRevocationLists(const std::vector<std::shared_ptr<X509_CRL>>& lists) {
  revocations_.clear();
  for (const auto& list : lists) {
    void* const signer =
        X509_CRL_get_ext_d2i(list.get(), NID_authority_key_identifier, nullptr, nullptr);
    revocations_.push_back({list, {static_cast<AUTHORITY_KEYID*>(signer), AUTHORITY_KEYID_free}});
    // Sorts the list now. Otherwise OpenSSL would sort it in the first look-up, which would block a
    // Loop.
    sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(list.get()));
  }
}

absl::StatusOr<Chain> Trust::Verify(const Chain& presented, const Requirements& required) const {
  if (presented.empty()) return absl::PermissionDeniedError("no certificate was presented");
  X509* const own = presented.front().get();
  const bool for_member = !required.member.empty();
  const Authorities& trusted =
      for_member && member_authorities_.anchors != nullptr ? member_authorities_ : authorities_;
  absl::StatusOr<Chain> verified =
      BuildChain(trusted.anchors.get(), trusted.intermediates, presented, required.server);
  if (!verified.ok()) return verified;
  if (absl::Status current = Recheck(*verified); !current.ok()) return current;
  if (!required.host.empty() && !IsValidForHost(own, required.host)) {
    return absl::PermissionDeniedError(
        absl::StrCat(Describe(own), " is not valid for ", required.host));
  }
  if (!for_member) return verified;
  if (!IsValidForMember(own, required.member)) {
    return absl::PermissionDeniedError(
        absl::StrCat(Describe(own), " is not that of member ", Printable(required.member)));
  }
  if (absl::Status usable = CheckUseByMember(own); !usable.ok()) return usable;
  return verified;
}

absl::Status Trust::Recheck(const Chain& verified) const {
  if (const std::string fault = OutOfDate(verified, WallClock()); !fault.empty()) {
    return absl::PermissionDeniedError(fault);
  }
  for (const auto& certificate : verified) {
    if (IsRevoked(certificate.get())) {
      return absl::PermissionDeniedError(absl::StrCat(Describe(certificate.get()), " is revoked"));
    }
  }
  return absl::OkStatus();
}

absl::Status Trust::CheckAuthority(const Chain& verified) const {
  if (verified.empty()) return absl::OkStatus();
  const auto same = [](const auto& a, const auto& b) { return X509_cmp(a.get(), b.get()) == 0; };
  for (const Chain* const all : {&authorities_.all, &member_authorities_.all}) {
    if (std::ranges::find_first_of(verified, *all, same) != verified.end()) {
      return absl::OkStatus();
    }
  }
  return absl::PermissionDeniedError(absl::StrCat(
      Describe(verified.front().get()), " is from an authority that is not trusted any more"));
}

// OpenSSL's X509_V_FLAG_CRL_CHECK is not used. It refuses every certificate of an authority whose
// list is missing or overdue, which would stop the cluster. A list's signature is not verified,
// because the list comes from the operator, like the authorities.
bool Trust::IsRevoked(X509* certificate) const {
  const ASN1_OCTET_STRING* const issuer_key = X509_get0_authority_key_id(certificate);
  return std::ranges::any_of(revocations_, [&](const RevocationList& each) {
    // Skips a list that another key has signed. The issuer's name is not enough, because an
    // authority and its successor often have the same name.
    if (issuer_key != nullptr && each.signer != nullptr && each.signer->keyid != nullptr &&
        ASN1_OCTET_STRING_cmp(issuer_key, each.signer->keyid) != 0) {
      return false;
    }
    // Looks the certificate up by its issuer's name and serial number. 1 means revoked; 2 means
    // that the revocation was withdrawn.
    X509_REVOKED* entry = nullptr;
    return X509_CRL_get0_by_cert(each.list.get(), &entry, certificate) == 1;
  });
}

std::string Trust::OverdueList() const {
  for (const RevocationList& each : revocations_) {
    const ASN1_TIME* const next = X509_CRL_get0_nextUpdate(each.list.get());
    if (next != nullptr && TimeOf(next) < WallClock()) {
      return absl::StrCat("a revocation list has been overdue since ", DateOf(next));
    }
  }
  return "";
}

}  // namespace tenure::net
