tenure_floor(member
  SOURCES address_book.cc agreement.cc attestations.cc bootstrap.cc changes.cc cluster_clock.cc
    cluster_list.cc forward.cc gate.cc genesis.cc invitations.cc leave.cc members.cc node.cc output.cc permissions.cc questions.cc
    rates.cc recover.cc reporter.cc requesters.cc requests.cc responder.cc restart_check.cc snapshots.cc start_anew.cc
    roster.cc text.cc turn.cc versions.cc
  DEPS tenure_base tenure_machine tenure_raft absl::any_invocable absl::flat_hash_map
    absl::function_ref absl::inlined_vector absl::span absl::status absl::statusor absl::strings
    absl::time)
