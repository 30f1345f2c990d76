# scenario_test.cc reads tests/raft/scenarios: each file there is a test.
tenure_test(raft_test
  SOURCES cluster.cc core_test.cc election_test.cc log_test.cc membership_test.cc message_text.cc parts_test.cc
    random_test.cc replication_test.cc scenario.cc scenario_test.cc snapshot_chunks_test.cc transfer_test.cc
    large_states_test.cc lease_test.cc offers_test.cc walk_test.cc wrong_messages_test.cc
  DEPS tenure_raft USES_TREE
  MAIN NO_THREADS SHARDS 2 HEAVY MoreSeeds/*)
