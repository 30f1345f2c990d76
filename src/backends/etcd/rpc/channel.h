// A connection to one etcd member, which carries encoded messages. Everything here runs on the
// backend's Loop, and nothing blocks.
#ifndef TENURE_BACKENDS_ETCD_RPC_CHANNEL_H_
#define TENURE_BACKENDS_ETCD_RPC_CHANNEL_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace tenure::etcd {

// Each takes one request and gives one response, except kWatch.
enum class Method : std::uint8_t {
  kTxn,
  kLeaseGrant,
  kLeaseRevoke,
  kLeaseKeepAlive,
  kLeaseTimeToLive,
  kAuthenticate,
  kMemberList,
  kStatus,
  kWatch,
};

// One call. Destroying it cancels the call, and no handler runs afterwards. It may be destroyed by
// its own handler, and it may outlive its Channel.
class Rpc {
 public:
  virtual ~Rpc() = default;
  // Sends one more request. For kWatch only.
  virtual void Write(std::string request) = 0;
};

struct RpcHandlers {
  std::function<void(absl::string_view response)> on_response;
  // The last call. The code and the message are gRPC's.
  std::function<void(const absl::Status& status)> on_end;
};

class Channel {
 public:
  virtual ~Channel() = default;
  // No handler runs inside this call. The call fails if the member knows no leader. `token` is that
  // of kAuthenticate, or empty.
  virtual std::unique_ptr<Rpc> Start(Method method, const std::string& token, std::string request,
                                     RpcHandlers handlers) = 0;
};

// Where a Channel connects to.
struct Target {
  std::string endpoint;  // "host:port", as the user gave it; the certificate must name this host
  std::string address;   // one IP address of that host, with the port
};

// Makes a new Channel.
using Dialer = std::function<std::unique_ptr<Channel>(const Target& target)>;

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_CHANNEL_H_
