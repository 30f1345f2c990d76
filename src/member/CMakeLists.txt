tenure_floor(member
  SOURCES address_book.cc agreement.cc attestations.cc audit_log.cc bootstrap.cc changes.cc cluster_clock.cc
    cluster_list.cc forward.cc gate.cc genesis.cc greeter.cc invitations.cc leave.cc members.cc node.cc output.cc
    permissions.cc questions.cc rates.cc recover.cc reporter.cc requesters.cc requests.cc responder.cc
    restart_check.cc roster.cc rule.cc rule_file.cc snapshots.cc start_anew.cc text.cc turn.cc versions.cc
    wait_review.cc
  DEPS tenure_base tenure_machine tenure_raft absl::any_invocable absl::flat_hash_map
    absl::function_ref absl::inlined_vector absl::span absl::status absl::statusor absl::strings
    absl::time absl::btree absl::cleanup)
