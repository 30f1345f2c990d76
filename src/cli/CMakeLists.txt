# The `tenure` program. Most of its helpers are in a library, so that tests can link them. That library is not
# installed.
if(NOT TARGET CLI11::CLI11 OR NOT TARGET nlohmann_json::nlohmann_json)
  message(FATAL_ERROR "The program needs CLI11 and nlohmann-json (libcli11-dev, "
    "nlohmann-json3-dev); or set TENURE_BUILD_PROGRAM=OFF")
endif()

add_library(tenure_cli STATIC
  commands/audit_file.cc flags/cluster_subcommands.cc supervisor/child.cc flags/flags.cc commands/json.cc
  supervisor/kept_output.cc flags/lease_subcommands.cc io/line_queue.cc io/print.cc supervisor/process_tree.cc
  supervisor/runner.cc commands/seats.cc flags/serve_subcommand.cc io/standard_error.cc io/standard_streams.cc
  flags/serve_options.cc
  flags/subcommand.cc commands/table.cc io/terminal.cc supervisor/watchdog.cc supervisor/watchdog_process.cc)
set_target_properties(tenure_cli PROPERTIES CXX_EXTENSIONS OFF)
target_link_libraries(tenure_cli
  PRIVATE tenure_build_flags tenure_member CLI11::CLI11 nlohmann_json::nlohmann_json
  PUBLIC tenure_base tenure_config tenure_loop tenure_machine)

tenure_test_code(tenure_cli)

if(NOT TARGET tenure_part_all)
  return()
endif()
tenure_program(tenure
  SOURCES commands/show_config.cc
    commands/break.cc commands/connection.cc commands/elect.cc commands/inspect.cc commands/leased_run.cc
    commands/lock.cc main.cc commands/member.cc commands/once.cc commands/quota.cc commands/serve.cc commands/status.cc
    commands/watch.cc commands/limit.cc commands/init.cc
  DEPS tenure_cli tenure::all gRPC::grpc++ OpenSSL::Crypto
  INSTALL)
tenure_test_code(tenure_program)
foreach(part IN ITEMS HTTP2 SQLITE)
  if(TENURE_BUILD_${part})
    target_compile_definitions(tenure_program PRIVATE TENURE_WITH_${part}=1)
  endif()
endforeach()
