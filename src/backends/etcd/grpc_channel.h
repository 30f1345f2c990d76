// A Channel on gRPC's library.
#ifndef TENURE_BACKENDS_ETCD_GRPC_CHANNEL_H_
#define TENURE_BACKENDS_ETCD_GRPC_CHANNEL_H_

#include <grpcpp/security/credentials.h>

#include <memory>

#include "backends/etcd/rpc/channel.h"
#include "transport/grpc/grpc_loop.h"

namespace tenure::etcd {

// Connects at the first call. Use it on `loop` only.
std::unique_ptr<Channel> NewGrpcChannel(
    net::GrpcLoop& loop, const Target& target,
    const std::shared_ptr<::grpc::ChannelCredentials>& credentials);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_GRPC_CHANNEL_H_
