tenure_layer(raft
  SOURCES core.cc election.cc failover.cc follower.cc leader.cc log.cc membership.cc timeouts.cc
    peers.cc progress.cc quorum.cc snapshots.cc spares.cc transfer.cc validate.cc
  DEPS tenure_base absl::inlined_vector absl::span absl::status absl::strings absl::time)
