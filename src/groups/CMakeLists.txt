# Work groups: a recipe over the public handles.
tenure_layer(groups
  SOURCES failure_rules.cc group_feed.cc group_follower.cc group_names.cc group_run.cc group_view.cc live_view.cc membership.cc
    note_publisher.cc ownership.cc partition_threads.cc shares.cc work_group.cc
  DEPS tenure_client tenure_base absl::any_invocable absl::flat_hash_map absl::function_ref absl::span absl::status absl::statusor
    absl::strings absl::time Threads::Threads)
