# The benchmarks. The floor, a bare gRPC relay that serves as the baseline, links nothing of the library.
if(NOT TENURE_BUILD_GRPC)
  return()
endif()

set(floor_proto ${CMAKE_CURRENT_SOURCE_DIR}/floor/floor.proto)
set(floor_generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${floor_generated})
add_custom_command(
  OUTPUT ${floor_generated}/bench/floor/floor.pb.cc ${floor_generated}/bench/floor/floor.pb.h
  COMMAND protobuf::protoc --cpp_out=${floor_generated} -I${PROJECT_SOURCE_DIR} ${floor_proto}
  DEPENDS ${floor_proto} protobuf::protoc
  VERBATIM)

tenure_program(tenure_bench_floor
  SOURCES floor/client.cc floor/floor_main.cc floor/loop.cc floor/relay.cc floor/server.cc
    floor/wire.cc ${floor_generated}/bench/floor/floor.pb.cc
  DEPS gRPC::grpc++ protobuf::libprotobuf absl::synchronization Threads::Threads)
set_source_files_properties(${floor_generated}/bench/floor/floor.pb.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_include_directories(tenure_bench_floor_program SYSTEM PRIVATE ${floor_generated})

tenure_program(tenure_bench
  SOURCES report/report_main.cc report/processes.cc report/systems.cc
  DEPS Threads::Threads)

# The preset `release` only checks that these programs build. The preset `bench` optimises them.
tenure_test_code(tenure_bench_floor_program)
tenure_test_code(tenure_bench_program)

# The programs that bench/run.sh needs.
add_custom_target(bench_programs)
add_dependencies(bench_programs tenure_bench_floor_program tenure_bench_program)
if(TARGET tenure::all AND TARGET tenure_program)
  tenure_program(tenure_bench_locks
    SOURCES locks/locks_main.cc
    DEPS tenure::all gRPC::grpc++ absl::synchronization Threads::Threads)
  tenure_test_code(tenure_bench_locks_program)
  add_dependencies(bench_programs tenure_bench_locks_program tenure_program)

  # The comparison with Redis and etcd.
  find_library(TENURE_HIREDIS hiredis)
  if(TENURE_HIREDIS)
    set(peers_generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
    set(peers_sources)
    foreach(service etcd_lease etcd_lock)
      set(outputs ${peers_generated}/bench/peers/${service}.pb.cc ${peers_generated}/bench/peers/${service}.pb.h
        ${peers_generated}/bench/peers/${service}.grpc.pb.cc ${peers_generated}/bench/peers/${service}.grpc.pb.h)
      add_custom_command(
        OUTPUT ${outputs}
        COMMAND protobuf::protoc --cpp_out=${peers_generated} --grpc_out=${peers_generated}
          --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> -I${PROJECT_SOURCE_DIR}
          ${CMAKE_CURRENT_SOURCE_DIR}/peers/${service}.proto
        DEPENDS peers/${service}.proto protobuf::protoc
        VERBATIM)
      list(APPEND peers_sources ${outputs})
    endforeach()
    add_library(tenure_bench_etcd STATIC EXCLUDE_FROM_ALL ${peers_sources})
    set_target_properties(tenure_bench_etcd PROPERTIES UNITY_BUILD OFF)
    target_include_directories(tenure_bench_etcd SYSTEM PUBLIC ${peers_generated})
    target_compile_features(tenure_bench_etcd PUBLIC cxx_std_20)
    target_compile_options(tenure_bench_etcd PRIVATE -w)
    target_link_libraries(tenure_bench_etcd PUBLIC gRPC::grpc++ protobuf::libprotobuf)
    tenure_program(tenure_bench_peers
      SOURCES peers/peers_main.cc peers/etcd.cc peers/redis.cc peers/tenure.cc
      DEPS tenure_bench_etcd tenure::all ${TENURE_HIREDIS} absl::synchronization Threads::Threads)
    tenure_program(tenure_compare
      SOURCES report/compare_main.cc report/plot.cc report/processes.cc report/systems.cc
      DEPS Threads::Threads)
    tenure_test_code(tenure_bench_etcd)
    tenure_test_code(tenure_bench_peers_program)
    tenure_test_code(tenure_compare_program)
    add_custom_target(compare_programs)
    add_dependencies(compare_programs tenure_bench_peers_program tenure_compare_program bench_programs)
  endif()
  tenure_program(tenure_takeover
    SOURCES report/takeover_main.cc report/processes.cc report/systems.cc
    DEPS tenure::all Threads::Threads)
  tenure_test_code(tenure_takeover_program)
  tenure_program(tenure_instructions
    SOURCES instructions/instructions_main.cc instructions/pure_cases.cc
    DEPS tenure::all tenure_machine tenure_raft tenure_testing)
  # At -O3, GCC 12 takes the move of a string for a read of uninitialised memory.
  target_compile_options(tenure_instructions_program PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
endif()
