// Gives gRPC's library the certificates of a Tls, and reads those of the other side.
#ifndef TENURE_TRANSPORT_GRPC_CREDENTIALS_H_
#define TENURE_TRANSPORT_GRPC_CREDENTIALS_H_

#include <grpcpp/security/auth_context.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>

#include <memory>

#include "transport/grpc/known_issuers.h"
#include "transport/tls/certificate.h"
#include "transport/tls/tls.h"
#include "transport/tls/tls_dial.h"

namespace tenure::net {

// For incoming connections. Each connection still has to pass Tls::CheckClient or Tls::CheckMember.
std::shared_ptr<::grpc::ServerCredentials> ServerCredentialsOf(
    const std::shared_ptr<const Tls>& tls, const std::shared_ptr<KnownIssuers>& issuers);
// For one outgoing connection.
std::shared_ptr<::grpc::ChannelCredentials> ChannelCredentialsOf(
    const std::shared_ptr<TlsDial>& dial);
// The other side's certificate and its issuers. Empty if it has presented none.
Chain PresentedIn(const ::grpc::AuthContext& other, const KnownIssuers& issuers);

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_GRPC_CREDENTIALS_H_
