#include "transport/tls/tls_files.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/descriptor.h"
#include "base/read_file.h"
#include "transport/tls/trial_handshake.h"

namespace tenure::net {
namespace {

// The size limit of a TLS file. A longer file is rejected, because it is probably the wrong file.
constexpr std::size_t kTlsFileBytesMax = 16 << 20;

absl::Status InFile(const char* option, const std::string& file, const absl::Status& fault) {
  if (fault.ok()) return fault;
  return absl::InvalidArgumentError(absl::StrCat(option, ": '", file, "' ", fault.message()));
}

// A pipe gives its content once, but each client and member of this process needs it.
absl::StatusOr<std::string> ReadFileOrKnownPipe(const std::string& file, bool wait) {
  struct stat facts = {};
  if (stat(file.c_str(), &facts) != 0 || !S_ISFIFO(facts.st_mode))
    return ReadFile(file, kTlsFileBytesMax, wait);
  static std::mutex mutex;
  static auto& contents = *new std::map<std::pair<dev_t, ino_t>, std::string>();
  const std::pair pipe(facts.st_dev, facts.st_ino);
  if (const std::lock_guard lock(mutex); contents.contains(pipe)) return contents[pipe];
  absl::StatusOr<std::string> bytes = ReadFile(file, kTlsFileBytesMax, wait);
  const std::lock_guard lock(mutex);
  if (bytes.ok() && !bytes->empty()) contents[pipe] = *bytes;
  return bytes;
}

absl::StatusOr<std::string> ReadTlsFile(const char* option, const std::string& file, bool first) {
  if (!file.empty()) return ReadOptionFile(option, file, first);
  return absl::InvalidArgumentError(
      absl::StrCat("TLS needs a certificate, its key and the authority: ", option,
                   " is missing. A client may give bearer_token_file in place of the first two"));
}

}  // namespace

absl::StatusOr<std::string> ReadOptionFile(const char* option, const std::string& file,
                                           bool first) {
  absl::StatusOr<std::string> bytes = ReadFileOrKnownPipe(file, /*wait=*/first);
  if (bytes.ok() && !bytes->empty()) return bytes;
  return absl::InvalidArgumentError(
      absl::StrCat(option, ": cannot read '", file, "' (",
                   bytes.ok() ? "it is empty" : bytes.status().message(), ")"));
}

CheckedFiles::~CheckedFiles() {
  if (copy_ >= 0) close(copy_);
}

std::shared_ptr<const TlsContent> CheckedFiles::content() const {
  const std::lock_guard lock(mutex_);
  return content_;
}

std::set<std::string> CheckedFiles::DrainReplaced() {
  const std::lock_guard lock(mutex_);
  return std::exchange(replaced_, {});
}

void CheckedFiles::RenewAs(std::string member, std::string host) {
  const std::lock_guard lock(mutex_);
  member_ = std::move(member);
  host_ = std::move(host);
}

std::string CheckedFiles::host() const {
  const std::lock_guard lock(mutex_);
  return host_;
}

std::string CheckedFiles::member() const {
  const std::lock_guard lock(mutex_);
  return member_;
}

absl::Status CheckedFiles::Refresh() {
  const MutexLock refreshing(refresh_mutex_);
  auto next = std::make_shared<TlsContent>(*content());
  std::vector<std::string> faults;
  // The first fault that is too serious to start with; only the first Refresh returns it.
  absl::Status unusable;
  const auto note = [&](const char* option, const absl::Status& fault) {
    if (!fault.ok()) faults.emplace_back(fault.message());
    if (!accepted_.contains(option)) unusable.Update(fault);
  };
  if (files_.secret.empty()) {
    unusable.Update(LoadCertificates(refreshing, next.get(), note));
  } else {
    note("secret_file", LoadSecrets(refreshing, next.get()));
    if (const absl::Status issued = IssueOwn(refreshing, next.get()); !issued.ok()) {
      faults.emplace_back(issued.message());
      unusable.Update(issued);
    }
  }
  if (first_ && !unusable.ok()) return unusable;
  next->fault =
      faults.empty() ? absl::OkStatus() : absl::InvalidArgumentError(absl::StrJoin(faults, "; "));
  const std::lock_guard lock(mutex_);
  content_ = std::move(next);
  if (!std::exchange(first_, false)) replaced_.merge(accepted_);
  accepted_.clear();
  return absl::OkStatus();
}

template <typename Decoder, typename Apply>
absl::Status CheckedFiles::Load(const MutexLock& refreshing, const char* option,
                                const std::string& file, Decoder decode, Apply apply) {
  RequireHeld(refreshing, refresh_mutex_);
  absl::StatusOr<std::string> bytes = ReadTlsFile(option, file, first_);
  if (!bytes.ok()) return bytes.status();
  Seen& seen = seen_[option];
  if (seen.bytes == *bytes) return seen.fault;
  const auto decoded = decode(*bytes);
  seen = {*std::move(bytes), InFile(option, file, decoded.fault)};
  // A damaged file may be half written, so the earlier content is kept. The first read has no
  // earlier content, and uses the intact blocks.
  if (seen.fault.ok() || (first_ && !decoded.intact.empty())) {
    apply(decoded.intact);
    accepted_.insert(option);
  }
  return seen.fault;
}

absl::Status CheckedFiles::LoadCertificates(const MutexLock& refreshing, TlsContent* next,
                                            NoteFault note) {
  Trust& trust = next->trust;
  note("tls_ca",
       Load(refreshing, "tls_ca", files_.ca, CertificatesIn, [&](const Chain& authorities) {
         trust.SetAuthorities(authorities);
         next->first_authority = ToPem({authorities.front()});
       }));
  if (!files_.member_ca.empty()) {
    note("tls_member_ca",
         Load(refreshing, "tls_member_ca", files_.member_ca, CertificatesIn,
              [&](const Chain& authorities) { trust.SetMemberAuthorities(authorities); }));
  }
  absl::Status revocations;
  if (!files_.crl.empty()) {
    // Even a partly damaged revocation file prevents the start, because it could let revoked
    // certificates in.
    revocations = Load(refreshing, "tls_crl", files_.crl, RevocationListsIn,
                       [&](const auto& lists) { trust.SetRevocationLists(lists); });
    note("tls_crl", revocations);
  }
  // Loaded last, because a new certificate is checked against the authorities and revocations.
  note("tls_cert", LoadOwn(refreshing, next));
  return revocations;
}

absl::Status CheckedFiles::LoadSecrets(const MutexLock& refreshing, TlsContent* next) {
  return Load(
      refreshing, "secret_file", files_.secret,
      [this](absl::string_view bytes) { return AuthoritiesIn(bytes); },
      [&](const std::vector<std::shared_ptr<SecretAuthority>>& secrets) {
        const auto kept = std::ranges::find_first_of(
            secrets_, secrets, {}, &SecretAuthority::secret, &SecretAuthority::secret);
        if (!secrets_.empty() && kept == secrets_.end()) replaced_all_secrets_ = true;
        secrets_ = secrets;
        Chain authorities;
        for (const auto& each : secrets) authorities.push_back(each->certificate());
        next->trust.SetAuthorities(authorities);
        next->first_authority = ToPem({authorities.front()});
      });
}

// A secret that stays in the file keeps its authority's certificate. Open connections refer to that
// certificate, and would close if it were replaced (Trust::CheckAuthority).
Decoded<SecretAuthority> CheckedFiles::AuthoritiesIn(absl::string_view bytes) const {
  const absl::StatusOr<std::vector<Secret>> secrets = SecretsIn(bytes);
  if (!secrets.ok()) return {{}, secrets.status()};
  Decoded<SecretAuthority> decoded;
  for (const Secret& secret : *secrets) {
    const auto known = std::ranges::find(secrets_, secret, &SecretAuthority::secret);
    absl::StatusOr<SecretAuthority> authority =
        known != secrets_.end() ? **known : SecretAuthority::Derive(secret);
    if (!authority.ok()) return {{}, authority.status()};
    decoded.intact.push_back(std::make_shared<SecretAuthority>(*std::move(authority)));
  }
  return decoded;
}

// Issues this process's certificate anew if the first secret or the member's name has changed.
absl::Status CheckedFiles::IssueOwn(const MutexLock& refreshing, TlsContent* next) {
  RequireHeld(refreshing, refresh_mutex_);
  if (secrets_.empty()) return absl::OkStatus();  // LoadSecrets has said why
  const SecretAuthority& signer = *secrets_.front();
  const std::pair<Secret, std::string> wanted(signer.secret(), member());
  if (issued_ == wanted) return absl::OkStatus();
  absl::StatusOr<KeyPair> own = signer.Issue(wanted.second, host());
  if (!own.ok()) return own.status();
  if (copy_ >= 0 && !WriteCopy(refreshing, own->pem)) {
    return absl::InvalidArgumentError(
        "secret_file: cannot copy a certificate into memory; see `ulimit -n`");
  }
  next->own = *std::move(own);
  issued_ = wanted;
  return absl::OkStatus();
}

absl::Status CheckedFiles::LoadOwn(const MutexLock& refreshing, TlsContent* next) {
  RequireHeld(refreshing, refresh_mutex_);
  if (files_.by_token && files_.cert.empty() && files_.key.empty()) return absl::OkStatus();
  const absl::StatusOr<std::string> cert = ReadTlsFile("tls_cert", files_.cert, first_);
  if (!cert.ok()) return cert.status();
  const absl::StatusOr<std::string> key = ReadTlsFile("tls_key", files_.key, first_);
  if (!key.ok()) return key.status();
  Seen& seen = seen_["tls_cert"];
  if (seen.bytes != *cert + *key) {
    const Decoded<X509> decoded = CertificatesIn(*cert);
    seen = {*cert + *key, InFile("tls_cert", files_.cert, decoded.fault)};
    pending_.reset();
    if (!seen.fault.ok() && (!first_ || decoded.intact.empty())) return seen.fault;
    absl::StatusOr<KeyPair> pair = Pair(decoded.intact, *key);
    seen.fault.Update(pair.status());
    if (pair.ok()) pending_ = *std::move(pair);
  }
  if (!pending_.has_value()) return seen.fault;
  // A rejected new certificate is checked again on each refresh, because its start date may arrive,
  // or its authority may be added.
  if (const absl::Status good = CheckRenewal(*next, *pending_); !good.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("tls_cert: in '", files_.cert, "' ", good.message()));
  }
  if (copy_ >= 0 && !WriteCopy(refreshing, pending_->pem)) {
    return absl::InvalidArgumentError("tls_cert: cannot copy it into memory; see `ulimit -n`");
  }
  next->own = *std::exchange(pending_, std::nullopt);
  accepted_.insert("tls_cert");
  return seen.fault;
}

absl::StatusOr<KeyPair> CheckedFiles::Pair(Chain chain, const std::string& key_bytes) const {
  absl::StatusOr<std::shared_ptr<EVP_PKEY>> key = KeyIn(key_bytes);
  if (!key.ok()) return InFile("tls_key", files_.key, key.status());
  const auto own = std::ranges::find_if(chain, [&](const auto& certificate) {
    return X509_check_private_key(certificate.get(), key->get()) == 1;
  });
  ERR_clear_error();
  if (own == chain.end()) {
    return absl::InvalidArgumentError(
        absl::StrCat("tls_key: '", files_.key, "' is not the key of '", files_.cert, "'"));
  }
  // TLS sends the leaf certificate first (RFC 8446, 4.4.2). Some tools write the root first.
  std::reverse(chain.begin(), own + 1);
  if (const std::string weak = TooWeak(chain); !weak.empty()) {
    return absl::InvalidArgumentError(absl::StrCat("tls_cert: in '", files_.cert, "' ", weak));
  }
  std::string pem = ToPem(chain, key->get());
  return KeyPair{std::move(chain), *std::move(key), std::move(pem)};
}

// Refuses a new certificate only if it fails a check that the current certificate passes. So a
// current certificate that peers already reject never blocks its own replacement.
absl::Status CheckedFiles::CheckRenewal(const TlsContent& content, const KeyPair& pair) const {
  const Chain& renewed = pair.chain;
  const Chain& earlier = content.own.chain;
  if (earlier.empty()) return absl::OkStatus();
  if (!member().empty()) {
    absl::Status serves = TryTls13Handshake(renewed.front().get(), pair.key.get());
    if (!serves.ok()) return serves;
  }
  // Checks only the leaf, because a file may hold an expired issuer that no verifier needs.
  absl::Status current = content.trust.Recheck({renewed.front()});
  if (!current.ok() && content.trust.Recheck({earlier.front()}).ok()) return current;
  const absl::Status accepted = VerifyOwn(content.trust, renewed).status();
  return !accepted.ok() && VerifyOwn(content.trust, earlier).ok() ? accepted : absl::OkStatus();
}

absl::StatusOr<Chain> CheckedFiles::VerifyOwn(const Trust& trust, const Chain& own) const {
  const std::string name = member();
  // A client skips the check: its tls_ca need not include the authority that issued its own
  // certificate.
  if (name.empty()) return own;
  if (absl::Status usable = CheckUseByMember(own.front().get()); !usable.ok()) return usable;
  return trust.Verify(own, {.member = name});
}

std::string CheckedFiles::PathOfOwn() {
  const MutexLock refreshing(refresh_mutex_);
  if (!WriteCopy(refreshing, content()->own.pem)) return "";
  const std::string path = absl::StrCat("/proc/self/fd/", copy_);
  return access(path.c_str(), R_OK) == 0 ? path : "";
}

// Writes `pem` to a new in-memory file, and makes `copy_` refer to it. dup3 does that atomically
// (dup(2)), so readers always see a whole file.
bool CheckedFiles::WriteCopy(const MutexLock& refreshing, const std::string& pem) {
  RequireHeld(refreshing, refresh_mutex_);
  const int file = AboveStandardStreams(memfd_create("tenure-tls", MFD_CLOEXEC));
  if (file < 0) return false;
  bool done = write(file, pem.data(), pem.size()) == std::ssize(pem);
  if (done && copy_ < 0) {
    copy_ = file;
    return true;
  }
  done = done && dup3(file, copy_, O_CLOEXEC) >= 0;
  close(file);
  return done;
}

}  // namespace tenure::net
