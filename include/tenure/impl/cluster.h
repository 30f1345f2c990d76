// The implementation of the Raft member, a cluster's client, backups, and what both transports
// share. It needs client.h. Link libssl.
// Include it in exactly one file of your program, best one with no other code
// (docs/start/without_cmake.md).
#ifndef TENURE_IMPL_CLUSTER_H_
#define TENURE_IMPL_CLUSTER_H_

#include "tenure/impl/begin.inc"
// The layers:
#include "backends/remote_sources.inc"
#include "backup/backup_sources.inc"
#include "member/member_sources.inc"
#include "raft/raft_sources.inc"
#include "storage/storage_sources.inc"
#include "transport/streams/transport_streams_sources.inc"
#include "transport/transport_sources.inc"
// The end of the layers.
#include "tenure/impl/end.inc"

#endif  // TENURE_IMPL_CLUSTER_H_
