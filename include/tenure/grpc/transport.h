// The gRPC transport: it connects members with each other and with clients, over TCP. Part of
// tenure::grpc.
//
// The library changes no settings of the process. A program may want to call SilenceGrpc()
// (tenure/grpc/process.h), because gRPC writes warnings to standard error. Debian's Abseil also
// checks every mutex for deadlocks, which costs 6 to 12 % of an operation's time. To turn that off,
// call absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore).
//
// Without TLS everybody who reaches the port can read and change everything. Bind it to a private
// network then.
#ifndef TENURE_GRPC_TRANSPORT_H_
#define TENURE_GRPC_TRANSPORT_H_

#include <cstddef>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/grpc/namespace.h"
#include "tenure/transport.h"

namespace tenure::over_grpc {

// Each limit bounds the memory or time that a stranger, a slow client or a lost peer can cost.
struct TransportOptions {
  // The longest time to poll before sleeping, after operations that follow each other closely.
  // After other operations it is 50 us. An idle member does not poll. Polling saves the time to
  // wake a processor, but costs CPU time. Zero turns it off. 10 ms at most.
  absl::Duration spin = absl::Microseconds(300);

  // The largest frame. A larger one ends its connection.
  std::size_t max_frame_bytes = 4 << 20;

  // Messages that wait for a peer. The transport drops more than that, and keeps far less while the
  // peer is away.
  std::size_t peer_queue_bytes = 16 << 20;
  std::size_t peer_queue_messages = 16384;

  // Bytes that wait for a client that does not read. Beyond it the connection is closed.
  std::size_t client_queue_bytes = 16 << 20;
  // Requests of one client without an answer. More are refused with kOverloaded.
  std::size_t client_requests = 65536;

  // TCP connections from outside. Each needs two open files. More connections are closed at once.
  // The last eighth of the connections, and of the files that the process may open, is for members
  // and for clients that have a session; see RaiseFileLimit() in tenure/grpc/process.h.
  std::size_t max_connections = 4096;
  // Streams from peers. More are refused.
  std::size_t max_peer_streams = 256;

  // A connection that has not introduced itself after this time is closed. A TLS handshake that
  // makes progress may take four times as long.
  absl::Duration hello_timeout = absl::Seconds(5);
  // A connection that sent no whole frame for this time is closed, unless 4 kB/s arrive. Each side
  // sends an empty frame after about 3 s without another.
  absl::Duration silence_timeout = absl::Seconds(15);
  // A stream to a peer is closed if the peer is silent for this time while a frame, a ping or the
  // hello waits for it. This limit and `connect_timeout` double when one passes, up to four times
  // their values.
  absl::Duration stall_timeout = absl::Seconds(5);

  // Time between attempts to reach a peer: it doubles from the first to the last value, with some
  // randomness.
  absl::Duration first_retry = absl::Milliseconds(50);
  absl::Duration last_retry = absl::Seconds(1);
  absl::Duration connect_timeout = absl::Seconds(2);

  // Files for mutual TLS (docs/security.md): this process's certificate, with those between
  // it and its authority, its key, and the authorities that it trusts. They are read again when
  // they change. All empty: plain text.
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string tls_ca = {};
  // Refuses members and clients that speak plain text. Without it they can move to TLS one by one.
  bool require_tls = false;
  // A file with the authorities of members' certificates. Then `tls_ca` counts for clients only.
  // Empty: `tls_ca` counts for both.
  std::string tls_member_ca = {};
  // A file with revocation lists. A certificate in one of them is refused, and its connections end.
  std::string tls_crl = {};
};

// Creates a transport. Its Loop runs from now until the transport is destroyed, so work can be
// posted before Start(). From Start() to Stop() a second thread accepts connections, and with TLS a
// third reads the files. If this process was forked after its parent had used gRPC, Start() fails
// with kFailedPrecondition.
std::unique_ptr<Transport> NewTransport(TransportOptions options = {});

}  // namespace tenure::over_grpc

#endif  // TENURE_GRPC_TRANSPORT_H_
