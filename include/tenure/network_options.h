// SPDX-License-Identifier: Apache-2.0
// The options of members and clients on a network. They are the same for both transports
// (grpc/transport.h, http2/transport.h).
#ifndef TENURE_NETWORK_OPTIONS_H_
#define TENURE_NETWORK_OPTIONS_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"
#include "tenure/member_options.h"
#include "tenure/toggle.h"

// Both structs are visible in `tenure` and in `tenure::grpc`. They need nothing of gRPC.
namespace tenure::over_grpc {

// Each limit bounds the memory or time that an unknown sender, a slow client or an unreachable peer
// can use up.
struct TransportOptions {
  // How long to poll before sleeping, while operations follow each other closely. Zero: no polling.
  // At most 10 ms. On idle cores, about 300 us save the time to wake a processor, for more CPU
  // time. Leave it at zero if other threads keep the cores busy, because polling then adds
  // milliseconds.
  DurationArg spin = absl::ZeroDuration();

  // The largest frame, which is one gRPC message of this transport and not an HTTP/2 frame. The
  // transport closes a connection that sends a larger one.
  std::size_t max_frame_bytes = 4 << 20;

  // The limits of the queue of messages to each peer. The transport drops messages beyond them. It
  // queues far less while the peer is unreachable.
  std::size_t peer_queue_bytes = 16 << 20;
  std::size_t peer_queue_messages = 16384;

  // The most bytes that may wait for a client that does not read. Beyond this limit, the transport
  // closes the connection. From half of the limit on, long responses wait.
  std::size_t client_queue_bytes = 16 << 20;
  // The most unanswered requests of one client. Further requests are refused with kOverloaded.
  std::size_t client_requests = 65536;

  // The most incoming TCP connections. Further connections are closed at once. Each connection
  // needs two open files, so see also RaiseFileLimit() in grpc/process.h. The last eighth of the
  // connections, and of the process's open files, is reserved for members and for clients that have
  // a session.
  std::size_t max_connections = 4096;
  // The most incoming streams from peers. Further streams are refused.
  std::size_t max_peer_streams = 256;

  // The transport closes an incoming connection that has not sent its first message after this
  // time. A TLS handshake that makes progress may take four times as long. This and the three
  // other timeouts are at least 1 ms. An infinite one sets no limit.
  DurationArg hello_timeout = absl::Seconds(5);
  // The transport closes a connection that has sent no whole frame for this time, unless bytes
  // still arrive at 4 kB/s or more. Each side sends an empty frame when it has been idle for about
  // 3 s.
  DurationArg silence_timeout = absl::Seconds(15);
  // The transport closes a stream to a peer that stays silent for this time while a frame, a ping
  // or the first message waits for it. This limit and `connect_timeout` double each time they
  // expire, up to four times their values. With gRPC's library, a member's Stop can take this
  // long if a peer is stuck.
  DurationArg stall_timeout = absl::Seconds(5);

  // The pause between attempts to reach a peer doubles from `first_retry` to `last_retry`, with
  // jitter. Less than 1 ms counts as 1 ms. With an infinite `last_retry`, the pause grows to 256
  // times `first_retry`. `connect_timeout` limits the look-up of the peer's name, and each attempt
  // to connect.
  DurationArg first_retry = absl::Milliseconds(50);
  DurationArg last_retry = absl::Seconds(1);
  DurationArg connect_timeout = absl::Seconds(2);

  // The TLS options. They mean the same as in MemberOptions (member_options.h).
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string tls_ca = {};
  Toggle require_tls = {};
  std::string tls_member_ca = {};
  std::string tls_crl = {};
  std::string secret_file = {};
  std::vector<std::string> local_users = {};
};

struct ConnectOptions {
  CoordinatorOptions coordinator = {};
  // How long to poll before sleeping, as in TransportOptions::spin.
  DurationArg spin = absl::ZeroDuration();

  // Paths of the files for mutual TLS, as in MemberOptions (member_options.h). The client reads
  // them again for each connection.
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string tls_ca = {};
  // Makes Connect fail without a secret or TLS files. A client that has them never uses plain text.
  // If this is false, such a client takes a member without TLS for unavailable, and keeps trying.
  Toggle require_tls = {};
  // The path of a file with a token that identifies this client to the cluster's rules
  // (docs/operate/security.md, Bearer tokens). Such a client needs no certificate, only
  // `tls_ca`. The file is read again for each connection, so it cannot be a pipe. It is text in
  // UTF-8. A byte-order mark, and white space at its end, are not part of the token.
  std::string bearer_token_file = {};
  // The path of a file with certificate revocation lists. The client rejects a member whose
  // certificate is revoked, and closes an open connection to it.
  std::string tls_crl = {};

  // Pins the cluster. The id has 32 hexadecimal digits, as `tenure status` shows it. The client
  // then uses only that cluster, and clusters that are recovered from it. Calls fail with
  // kPermissionDenied if the endpoints lead to another cluster. Empty: the client keeps to the
  // first cluster that answers (docs/operate/clients.md).
  std::string cluster_id = {};

  // The implementation of the protocol. By default, a client uses tenure::http2 where it is built.
  // Connect fails with kUnimplemented if it cannot use the chosen one.
  TransportKind transport = TransportKind::kDefault;

  // The path of a file with the cluster's secret, as in MemberOptions. The client reads it again
  // for each connection. It accepts any member that has the secret, whatever its host is called.
  std::string secret_file = {};
};

}  // namespace tenure::over_grpc

namespace tenure {
using over_grpc::ConnectOptions;
using over_grpc::TransportOptions;
}  // namespace tenure

#endif  // TENURE_NETWORK_OPTIONS_H_
