# The fuzzer for all parsers. run.sh runs it with the preset asan. Other presets define the target for clang-tidy.
if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang"
    OR NOT TARGET tenure_cli OR NOT TARGET tenure_storage_sqlite OR NOT TARGET tenure_transport_grpc
    OR NOT TARGET tenure_transport_http2)
  return()
endif()
# libFuzzer measures coverage in these targets and files.
set(parsers tenure_backup tenure_cli tenure_cli_flags tenure_client tenure_config tenure_groups tenure_machine
  tenure_member tenure_storage tenure_storage_sqlite tenure_transport tenure_transport_grpc tenure_transport_http2
  tenure_transport_streams)
set(more_parsers answers.cc redis_replies.cc ${PROJECT_SOURCE_DIR}/src/open/uri.cc
  ${PROJECT_SOURCE_DIR}/src/open/takeover/file_content.cc ${PROJECT_SOURCE_DIR}/src/open/takeover/processes.cc)
if(TENURE_BUILD_ETCD)
  list(APPEND parsers tenure_etcd_core)
  list(APPEND more_parsers etcd_schema.cc ${PROJECT_SOURCE_DIR}/src/backends/etcd/uri.cc)
endif()
if(TENURE_BUILD_HTTP)
  list(APPEND parsers tenure_monitoring)
endif()
if(TENURE_BUILD_K8S)
  list(APPEND parsers tenure_k8s_core)
  list(APPEND more_parsers leases.cc)
endif()
if(TENURE_SANITIZE STREQUAL "address")
  set(counts -fsanitize-coverage=inline-8bit-counters,pc-table)
  foreach(parser IN LISTS parsers)
    target_compile_options(${parser} PRIVATE ${counts})
  endforeach()
  set_source_files_properties(${more_parsers} PROPERTIES COMPILE_OPTIONS "${counts}")
endif()

add_executable(tenure_fuzz EXCLUDE_FROM_ALL
  backups.cc groups.cc machine.cc main.cc members.cc probes.cc sessions.cc storage.cc texts.cc ${more_parsers}
  ${PROJECT_SOURCE_DIR}/tests/support/certificates.cc ${PROJECT_SOURCE_DIR}/tests/sanitizers.cc)
set_target_properties(tenure_fuzz PROPERTIES CXX_EXTENSIONS OFF
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
target_include_directories(tenure_fuzz PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(tenure_fuzz
  PRIVATE tenure_build_flags ${parsers} tenure_schema GTest::gtest nghttp2::nghttp2 OpenSSL::Crypto
    protobuf::libprotobuf)
if(TENURE_BUILD_ETCD)
  target_sources(tenure_fuzz PRIVATE etcd_rules.cc)
  target_compile_definitions(tenure_fuzz PRIVATE TENURE_FUZZ_ETCD)
endif()
tenure_define_parts(tenure_fuzz K8S)
tenure_test_code(tenure_fuzz)
target_link_options(tenure_fuzz PRIVATE -fsanitize=fuzzer)
