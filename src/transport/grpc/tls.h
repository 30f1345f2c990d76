// Mutual TLS: who may speak as whom is decided here, for each connection.
//
// A certificate counts if a trusted authority issued it and it has not expired. Then
//   - it may speak as a client. So may who has none, but a token that the member knows;
//   - it may speak as member n1 if it names n1.DOMAIN, or n1, without a wildcard. Each member takes
//     DOMAIN from its own certificate, so each cluster has its own;
//   - a client accepts it from a member if it is valid for the host that the client called.
// gRPC passes on the other side's certificate, and this class checks it. So both sides learn the
// reason of a refusal.
#ifndef TENURE_TRANSPORT_GRPC_TLS_H_
#define TENURE_TRANSPORT_GRPC_TLS_H_

#include <grpcpp/security/auth_context.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "transport/grpc/tls_files.h"

namespace tenure::grpc_transport {

// Thread-safe, but for BeginAs.
class Tls : public std::enable_shared_from_this<Tls> {
 public:
  // Null if no file is named. kInvalidArgument: TLS is required then, or a file is missing,
  // unreadable, or does not fit the others.
  static absl::StatusOr<std::shared_ptr<Tls>> Load(const TlsFiles& files);
  ~Tls();

  // Reads the files again, which a server has to do regularly. kInvalidArgument: one of them cannot
  // be used, and its earlier content stays in force.
  absl::Status Refresh() { return checked_.Refresh(); }
  std::set<std::string> TakeReplaced() { return checked_.TakeReplaced(); }

  // Before a member's first connection: finds DOMAIN. kInvalidArgument: the certificate is not this
  // member's.
  absl::Status BeginAs(const std::string& member);

  // For connections to this process: each one has to pass CheckClient or CheckMember.
  std::shared_ptr<::grpc::ServerCredentials> ForServer() const;
  // For a connection that has to reach `host`, or that member, and otherwise fails with the reason.
  std::shared_ptr<::grpc::ChannelCredentials> ToHost(const std::string& host) const;
  std::shared_ptr<::grpc::ChannelCredentials> ToMember(const std::string& name) const;

  // For a connection that is made without gRPC: whether who presents these certificates is `host`.
  // kPermissionDenied.
  absl::Status CheckHost(X509_STORE_CTX* presented, const std::string& host) const;
  // Gives such a connection this process's certificate, if it has one. False if OpenSSL refuses it.
  bool Identify(SSL* connection) const;

  // Whether who connected to this process presented a certificate.
  static bool HasCertificate(const ::grpc::AuthContext& other);
  // Whether who connected to this process may speak as a client, or as that member.
  // kPermissionDenied. A client's names are the DNS names and URIs of its certificate, or the
  // common name if it has neither.
  absl::StatusOr<std::vector<std::string>> CheckClient(const ::grpc::AuthContext& other) const;
  absl::Status CheckMember(const ::grpc::AuthContext& other, absl::string_view name) const;

 private:
  class ServerCheck;
  // What a certificate has to be valid for, besides that it counts.
  struct Wanted {
    std::string host = {};
    std::string member = {};
    bool server = false;  // it is that of a process that was connected to
  };

  explicit Tls(const TlsFiles& files);
  std::shared_ptr<::grpc::ChannelCredentials> To(const Wanted& wanted) const;
  // `pem`: a certificate, and those behind it. Returns its names.
  absl::StatusOr<std::vector<std::string>> Check(const std::string& pem,
                                                 const Wanted& wanted) const;
  absl::Status Check(X509* own, STACK_OF(X509) * behind, const Wanted& wanted) const;

  const TlsFiles files_;
  mutable CheckedFiles checked_;
  std::string domain_;  // with the dot before it; empty: members are called by their names alone
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_TLS_H_
