# The benchmarks (README.md). The preset `release` only checks that they build. The preset `bench` optimises them.
if(NOT TENURE_BUILD_GRPC OR NOT TARGET tenure_program)
  return()
endif()

# Child processes, free ports and the servers of each system.
add_library(tenure_bench_servers STATIC compare/loopback.cc compare/process.cc compare/servers.cc compare/zones.cc)
target_include_directories(tenure_bench_servers PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(tenure_bench_servers PUBLIC tenure_build_flags absl::str_format absl::strings absl::time Threads::Threads)
tenure_test_code(tenure_bench_servers)

tenure_program(tenure_load
  SOURCES load/load_main.cc load/tenure_client.cc
  DEPS tenure::all absl::flags absl::flags_parse absl::synchronization Threads::Threads)
tenure_test_code(tenure_load_program)
tenure_program(tenure_compare
  SOURCES compare/callgrind.cc compare/compare_main.cc compare/plan.cc compare/plot.cc compare/report.cc
    compare/trial.cc
  DEPS tenure_bench_servers tenure_base absl::str_format)
tenure_test_code(tenure_compare_program)

# Adds a peer's client to tenure_load, and tells tenure_compare that it is there.
function(tenure_bench_peer name)
  string(TOUPPER ${name} upper)
  target_sources(tenure_load_program PRIVATE load/${name}_client.cc)
  target_link_libraries(tenure_load_program PRIVATE ${ARGN})
  target_compile_definitions(tenure_load_program PRIVATE TENURE_BENCH_${upper})
  target_compile_definitions(tenure_compare_program PRIVATE TENURE_BENCH_${upper})
endfunction()
tenure_bench_peer(redis absl::strings)
target_sources(tenure_load_program PRIVATE load/redis_connection.cc load/redis_pipeline.cc)
find_library(TENURE_ZOOKEEPER zookeeper_mt)
if(TENURE_ZOOKEEPER)
  tenure_bench_peer(zookeeper ${TENURE_ZOOKEEPER})
endif()

set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated})
add_custom_command(
  OUTPUT ${generated}/bench/load/etcd.pb.cc ${generated}/bench/load/etcd.pb.h
  COMMAND protobuf::protoc --cpp_out=${generated} -I${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/load/etcd.proto
  DEPENDS load/etcd.proto protobuf::protoc
  VERBATIM)
add_library(tenure_bench_etcd STATIC ${generated}/bench/load/etcd.pb.cc)
target_include_directories(tenure_bench_etcd SYSTEM PUBLIC ${generated})
target_compile_features(tenure_bench_etcd PUBLIC cxx_std_23)
target_compile_options(tenure_bench_etcd PRIVATE -w)
target_link_libraries(tenure_bench_etcd PUBLIC protobuf::libprotobuf)
tenure_test_code(tenure_bench_etcd)
tenure_bench_peer(etcd tenure_bench_etcd gRPC::grpc++)

tenure_program(tenure_takeover
  SOURCES compare/replica_waits.cc compare/restart_waits.cc compare/takeover_main.cc
  DEPS tenure_bench_servers tenure::all Threads::Threads)
tenure_test_code(tenure_takeover_program)
tenure_program(tenure_driven_replica SOURCES load/replica_main.cc DEPS tenure::all)
tenure_test_code(tenure_driven_replica_program)

tenure_program(tenure_offer SOURCES overload/offer_main.cc ../src/cli/bench/load.cc DEPS tenure::all)
target_include_directories(tenure_offer_program PRIVATE ${PROJECT_SOURCE_DIR}/src)
tenure_test_code(tenure_offer_program)

tenure_program(tenure_rebalance
  SOURCES compare/rebalance_main.cc
  DEPS tenure_bench_servers tenure::all Threads::Threads)
tenure_test_code(tenure_rebalance_program)

if(TARGET tenure::c)
  tenure_program(tenure_cycles SOURCES languages/cycles_main.cc DEPS tenure::replica tenure::c)
  tenure_test_code(tenure_cycles_program)
endif()

find_path(libpq_headers libpq-fe.h PATH_SUFFIXES postgresql pgsql)
find_library(libpq_library pq)
if(libpq_headers AND libpq_library)
  tenure_program(tenure_keys SOURCES postgres/keys_main.cc DEPS tenure::replica ${libpq_library})
  target_include_directories(tenure_keys_program SYSTEM PRIVATE ${libpq_headers})
  tenure_test_code(tenure_keys_program)
endif()

tenure_program(tenure_scale
  SOURCES scale/cluster.cc scale/load.cc scale/phases.cc scale/phases_backup.cc scale/prober.cc
    scale/scale_main.cc
  DEPS tenure_bench_servers tenure::all absl::flags absl::flags_parse absl::str_format Threads::Threads)
tenure_test_code(tenure_scale_program)

find_package(benchmark CONFIG QUIET)
if(TARGET benchmark::benchmark)
  tenure_program(tenure_bench
    SOURCES micro/coordinator_cases.cc micro/micro_main.cc micro/storage_cases.cc instructions/pure_cases.cc
    DEPS tenure_bench_servers tenure::all tenure_machine tenure_raft absl::synchronization benchmark::benchmark)
  target_compile_definitions(tenure_bench_program PRIVATE $<$<BOOL:${TENURE_BUILD_SQLITE}>:TENURE_BENCH_SQLITE>)
  tenure_test_code(tenure_bench_program)
endif()

tenure_program(tenure_instructions
  SOURCES instructions/instructions_main.cc instructions/pure_cases.cc
  DEPS tenure::all tenure_machine tenure_raft tenure_testing)
if(TENURE_BUILD_PROMETHEUS)
  target_link_libraries(tenure_instructions_program PRIVATE tenure::prometheus)
  target_compile_definitions(tenure_instructions_program PRIVATE TENURE_WITH_PROMETHEUS=1)
endif()
