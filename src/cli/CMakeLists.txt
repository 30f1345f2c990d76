# The `tenure` program. What it is made of is a library, so that tests reach its parts; it is not
# installed.
if(NOT TARGET CLI11::CLI11 OR NOT TARGET nlohmann_json::nlohmann_json)
  message(FATAL_ERROR "The program needs CLI11 and nlohmann-json (libcli11-dev, "
    "nlohmann-json3-dev); or set TENURE_BUILD_PROGRAM=OFF")
endif()

add_library(tenure_cli STATIC
  audit_file.cc cluster_subcommands.cc command.cc flags.cc json.cc kept_output.cc lease_subcommands.cc line_queue.cc
  print.cc process_tree.cc runner.cc seats.cc serve_subcommand.cc standard_error.cc standard_streams.cc subcommand.cc table.cc
  terminal.cc watchdog.cc)
set_target_properties(tenure_cli PROPERTIES CXX_EXTENSIONS OFF)
target_compile_definitions(tenure_cli PRIVATE TENURE_VERSION="${PROJECT_VERSION}")
target_link_libraries(tenure_cli
  PRIVATE tenure_build_flags CLI11::CLI11 nlohmann_json::nlohmann_json
  PUBLIC tenure_base tenure_loop)

tenure_test_code(tenure_cli)

if(NOT TARGET tenure_part_all)
  return()
endif()
tenure_program(tenure
  SOURCES break.cc connection.cc elect.cc inspect.cc leased_run.cc lock.cc main.cc member.cc once.cc
    quota.cc serve.cc status.cc watch.cc
  DEPS tenure_cli tenure::all gRPC::grpc++
  INSTALL)
tenure_test_code(tenure_program)
