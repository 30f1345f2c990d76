# The suite that every backend must pass. Each backend instantiates it in its own file.
tenure_test(conformance_test
  SOURCES adapters.cc answers.cc breaks.cc clocks.cc cluster.cc elections.cc failures.cc forms.cc
    idempotency.cc kept.cc local_test.cc locks.cc member_test.cc once.cc prefixes.cc reservations.cc restarts.cc
    sessions.cc sets.cc shares.cc standard_mutexes.cc time.cc unreliable.cc values.cc
  DEPS tenure_local tenure_member tenure_storage tenure_transport
  MAIN CLOCK SHARDS 16 ALONE Thousand
  # The runs with a sanitizer still cover a client on a follower, and a remote cluster whose leader dies.
  HEAVY *TenThousandWaiters*/remote Member/Conformance*/on_leader Member/Conformance*/leader_dies
    Remote/Conformance*/remote Http2/* Etcd/*
  SLOW Etcd/*/three Etcd/*/leader_*)
target_include_directories(conformance_test PRIVATE ${PROJECT_SOURCE_DIR}/tests)
if(TENURE_BUILD_GRPC)
  target_sources(conformance_test PRIVATE remote_test.cc)
  target_link_libraries(conformance_test PRIVATE tenure_all tenure_remote_grpc tenure_transport_grpc)
endif()
if(TENURE_BUILD_ETCD AND TARGET tenure_program AND TARGET count_under_lock_program)
  target_sources(conformance_test PRIVATE etcd_test.cc)
  target_link_libraries(conformance_test PRIVATE etcd_harness)
endif()
