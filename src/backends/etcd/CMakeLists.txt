# The backend over etcd. The folders need no gRPC, so a simulation can run them.
tenure_layer(etcd_core PART etcd
  SOURCES backend/call.cc backend/deadlines.cc backend/engine.cc backend/feeds.cc
    backend/further_leases.cc backend/holdings.cc backend/lease_keeper.cc backend/mirrors.cc backend/other_session.cc
    backend/reader.cc backend/requests.cc backend/retention_clock.cc backend/session_opener.cc
    backend/session_runner.cc backend/shared_session.cc backend/sweeper.cc backend/transactor.cc rpc/client.cc
    rpc/keyed_mutex.cc rpc/one_cluster.cc rpc/remedy.cc rpc/targets.cc rpc/watcher.cc
    rules/changes.cc rules/checks.cc rules/describe.cc
    rules/grants.cc rules/holds.cc rules/queue.cc rules/request.cc rules/retention.cc rules/room.cc rules/waits.cc
    schema/key_space.cc
  DEPS tenure_client tenure_engine_backend tenure_machine tenure_base absl::any_invocable absl::status absl::statusor absl::str_format absl::strings
    absl::time OpenSSL::Crypto)
tenure_layer(etcd_grpc PART etcd
  SOURCES connect.cc credentials.cc grpc_channel.cc uri.cc
  DEPS tenure_config tenure_etcd_core tenure_transport_grpc gRPC::grpc++ absl::strings absl::time OpenSSL::Crypto)

if(NOT TENURE_BUILD_ETCD)
  return()
endif()
# In a unity build, GCC takes each source for a header, and objects to a coroutine that has a lambda.
target_compile_options(tenure_etcd_core PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
