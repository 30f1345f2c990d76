// The files with which a client proves who it is, and says whom it trusts.
#ifndef TENURE_BACKENDS_ETCD_CREDENTIALS_H_
#define TENURE_BACKENDS_ETCD_CREDENTIALS_H_

#include <grpcpp/security/credentials.h>

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tenure/etcd/connect.h"

namespace tenure::etcd {

// Reads the files again at each use. One that has become unusable keeps its earlier content.
class Credentials {
 public:
  explicit Credentials(const ConnectOptions& options);

  // Call it first. kInvalidArgument names the option that lacks its partner, or whose file is
  // unusable.
  absl::Status Load();
  std::shared_ptr<::grpc::ChannelCredentials> ForChannel();
  std::string Password();
  // Which option to check, if gRPC's message `failure` is about a handshake. Otherwise empty.
  std::string Advice(absl::string_view failure) const;

 private:
  absl::Status LoadTls(bool first);
  absl::Status LoadPassword(bool first);

  ConnectOptions options_;
  std::shared_ptr<::grpc::ChannelCredentials> channel_ = ::grpc::InsecureChannelCredentials();
  std::string password_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_CREDENTIALS_H_
