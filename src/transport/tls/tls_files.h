// Reads and checks the TLS files, and keeps their last valid content if a file becomes unusable.
//
// gRPC gets only content that was checked here. An empty certificate makes gRPC abort the process
// (ConvertToTsiPemKeyCertPair in tls_security_connector.cc). A mismatched key makes every handshake
// fail silently.
#ifndef TENURE_TRANSPORT_TLS_TLS_FILES_H_
#define TENURE_TRANSPORT_TLS_TLS_FILES_H_

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/threads/require_thread.h"
#include "base/tls_settings.h"
#include "transport/tls/certificate.h"
#include "transport/tls/pem.h"
#include "transport/tls/secret.h"
#include "transport/tls/trust.h"

namespace tenure::net {

// Reads the whole file that `option` names. If it is a pipe, as with `--tls-key=<(COMMAND)`, only
// the `first` read waits for data. The process keeps that for all later reads of the pipe.
// kInvalidArgument if the file is unreadable, empty or huge.
absl::StatusOr<std::string> ReadOptionFile(const char* option, const std::string& file, bool first);

// A snapshot of the files' usable content.
struct TlsContent {
  Trust trust;
  std::string first_authority;  // in PEM
  KeyPair own;
  // An error if one of the files is currently unusable, wholly or in part; it names the file and
  // the cause. OK otherwise.
  absl::Status fault;
};

// Thread-safe. Only Refresh reads files. While Refresh runs, PathOfOwn and another Refresh wait for
// it; the other methods do not.
class CheckedFiles {
 public:
  explicit CheckedFiles(TlsFiles files) : files_(std::move(files)) {}
  ~CheckedFiles();

  // Reads all files. An unusable file keeps its earlier content, and TlsContent::fault names the
  // file. kInvalidArgument if there is no earlier content. Must succeed once before any other call.
  absl::Status Refresh();
  std::shared_ptr<const TlsContent> content() const;
  // Returns the options (such as "tls_ca") whose files have new, usable content since the previous
  // call of this method.
  std::set<std::string> DrainReplaced();
  // Whether, since the previous call, a new secret_file has shared no secret with the one before.
  bool DrainReplacedAllSecrets() { return replaced_all_secrets_.exchange(false); }

  // From now on, Refresh checks a replacement for this process's certificate against the name
  // `member`, such as "n1.DOMAIN". With a secret, it issues the certificate for that name, and for
  // `host`.
  void RenewAs(std::string member, std::string host = "");
  // Verifies this process's chain `own` as another member with this `trust` would, and returns the
  // verified chain. In a client (no RenewAs), returns `own` unchecked.
  absl::StatusOr<Chain> VerifyOwn(const Trust& trust, const Chain& own) const;

  // The path of an in-memory file that always holds this process's checked key and chain
  // (KeyPair::pem), for gRPC's file watcher. Empty if that file cannot be created, or cannot be
  // read through /proc.
  std::string PathOfOwn();

 private:
  // The bytes that were last read from a file, and the error, if any, from decoding them.
  struct Seen {
    std::string bytes;
    absl::Status fault;
  };

  // Records the fault of an option's file, or OK.
  using NoteFault = absl::FunctionRef<void(const char* option, const absl::Status& fault)>;

  // Returns an error if a damaged file prevents the start, although a part of it is usable.
  absl::Status LoadCertificates(const MutexLock& refreshing, TlsContent* next, NoteFault note);
  absl::Status LoadSecrets(const MutexLock& refreshing, TlsContent* next);
  Decoded<SecretAuthority> AuthoritiesIn(absl::string_view bytes) const;
  absl::Status IssueOwn(const MutexLock& refreshing, TlsContent* next);
  // Reads `file`. If its bytes have changed and are usable, passes the decoded objects to `apply`.
  template <typename Decoder, typename Apply>
  absl::Status Load(const MutexLock& refreshing, const char* option, const std::string& file,
                    Decoder decode, Apply apply);
  absl::Status LoadOwn(const MutexLock& refreshing, TlsContent* next);
  absl::StatusOr<KeyPair> Pair(Chain chain, const std::string& key_bytes) const;
  absl::Status CheckRenewal(const TlsContent& content, const KeyPair& pair) const;
  std::string member() const;
  std::string host() const;
  bool WriteCopy(const MutexLock& refreshing, const std::string& pem);

  const TlsFiles files_;

  std::mutex refresh_mutex_;  // held during Refresh; guards the fields up to `copy_`
  bool first_ = true;
  std::map<std::string, Seen, std::less<>> seen_;  // by option name, such as "tls_ca"
  // A new certificate and key that were read from the files, but have not passed the checks yet.
  std::optional<KeyPair> pending_;
  std::set<std::string> accepted_;  // the options whose new content this Refresh has accepted
  std::vector<std::shared_ptr<SecretAuthority>> secrets_;  // in the file's order
  // The secret that has signed this process's certificate, and the member that it names.
  std::optional<std::pair<Secret, std::string>> issued_;
  int copy_ = -1;

  mutable std::mutex mutex_;
  std::shared_ptr<const TlsContent> content_ = std::make_shared<TlsContent>();
  std::set<std::string> replaced_;
  std::string member_;
  std::string host_;
  std::atomic<bool> replaced_all_secrets_ = false;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_TLS_TLS_FILES_H_
