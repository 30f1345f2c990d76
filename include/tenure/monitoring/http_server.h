// SPDX-License-Identifier: Apache-2.0
// Gives a replica the HTTP server of `tenure serve`: probes, metrics and the status page
// (docs/operate/metrics.md, In a replica). Link tenure::monitoring, which tenure::all does not
// include.
//
//   tenure::ReplicaOptions options;
//   tenure::EnableHttpServer(options);   // serves on TENURE_HTTP
//   absl::StatusOr<tenure::Replica> replica = tenure::StartReplica(std::move(options));
#ifndef TENURE_MONITORING_HTTP_SERVER_H_
#define TENURE_MONITORING_HTTP_SERVER_H_

#include <string>

#include "tenure/replica.h"

namespace tenure {

// Makes StartReplica serve HTTP on `address`, such as "127.0.0.1:7480", until the Replica is
// destroyed. The variable TENURE_HTTP overrides `address`, unless `read_environment` is false. No
// port opens if both are empty. The server has the member's certificate and rules. Without a
// certificate it speaks plain text, and shows the page only on a loopback address, unless
// `require_tls` is false. Your own MetricSink still gets all metrics. Costs two threads, and one
// more with TLS.
//
// /readyz gives the replica's `can_grant`, and /readyz?probe its `passes_probe`. /livez fails only
// while the member's Loop is stuck, because a replica keeps its locks when its member fails.
//
// A replica that runs no member has no status page. If it has TENURE_PERMISSIONS, it refuses
// /metrics too, because only a member checks rules.
//
// The server has its own thread, so a slow reader delays no renewal. It serves GET and HEAD, on up
// to 128 connections, and at most a sixteenth of the limit of open files. It closes a connection
// that has sent no whole request for 10 s. It responds with 503 if the member takes 10 s. It also
// does so if 32 requests wait for the member, except for /livez and /readyz.
//
// StartReplica then has these further errors:
//   kInvalidArgument  The address is not host:port, or the certificate does not suit a server
//   kUnavailable      The address cannot be bound
void EnableHttpServer(ReplicaOptions& options, std::string address = {});

}  // namespace tenure

#endif  // TENURE_MONITORING_HTTP_SERVER_H_
