# The `tenure` program. Most of its helpers are in a library, so that tests can link them. That library is not
# installed.
if(NOT TARGET CLI11::CLI11 OR NOT TARGET nlohmann_json::nlohmann_json)
  message(FATAL_ERROR "The program needs CLI11 and nlohmann-json (libcli11-dev, "
    "nlohmann-json3-dev); or set TENURE_BUILD_PROGRAM=OFF")
endif()

add_library(tenure_cli STATIC
  serve/audit_file.cc flags/cluster_subcommands.cc supervisor/child.cc flags/flags.cc output/json.cc
  supervisor/kept_output.cc flags/lease_subcommands.cc io/line_queue.cc io/print.cc supervisor/process_tree.cc
  supervisor/runner.cc commands/seats.cc flags/serve_subcommand.cc io/standard_error.cc io/standard_streams.cc
  flags/serve_options.cc flags/backup_subcommands.cc flags/history_subcommand.cc flags/moment.cc
  flags/subcommand.cc output/table.cc io/terminal.cc supervisor/watchdog.cc supervisor/watchdog_process.cc
  supervisor/watchdog_spawner.cc supervisor/forked_process.cc supervisor/supervisor.cc)
target_link_libraries(tenure_cli
  PRIVATE tenure_build_flags tenure_member CLI11::CLI11 nlohmann_json::nlohmann_json
  PUBLIC tenure_base tenure_config tenure_loop tenure_machine)

tenure_program_code(tenure_cli)

target_sources(tenure_cli PRIVATE io/log_format.cc)
add_subdirectory(serve/page)
target_link_libraries(tenure_cli PUBLIC tenure_page)
add_subdirectory(serve/http)

target_sources(tenure_cli PRIVATE flags/completion.cc flags/help_subcommands.cc flags/help_topic.cc flags/man_page.cc)
# `tenure completion` prints the same scripts that are installed.
set(scripts ${PROJECT_SOURCE_DIR}/src/packaging/completions)
foreach(shell IN ITEMS bash zsh fish)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${scripts}/tenure.${shell})
  file(READ ${scripts}/tenure.${shell} script)
  file(CONFIGURE OUTPUT generated/completions/${shell}.inc CONTENT [[R"script(@script@)script"]] @ONLY)
endforeach()
target_include_directories(tenure_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)

if(NOT TARGET tenure_part_all)
  return()
endif()
tenure_program(tenure
  SOURCES serve/show_config.cc serve/monitoring.cc
    commands/backup.cc output/progress_meter.cc
    commands/break.cc commands/connection.cc commands/elect.cc commands/inspect.cc commands/leased_run.cc
    commands/lock.cc main.cc commands/member.cc commands/once.cc commands/quota.cc serve/serve.cc commands/status.cc
    commands/history.cc commands/watch.cc commands/limit.cc commands/init.cc commands/inspect_groups.cc
    commands/work.cc supervisor/partition_runner.cc
  DEPS tenure_cli tenure_http tenure::all gRPC::grpc++ OpenSSL::Crypto
  INSTALL)
tenure_program_code(tenure_program)
if(TENURE_BUILD_PROMETHEUS)
  target_link_libraries(tenure_program PRIVATE tenure::prometheus)
endif()
tenure_define_parts(tenure_program SQLITE PROMETHEUS)

if(NOT TENURE_INSTALL)
  return()
endif()
install(FILES ${scripts}/tenure.bash RENAME tenure
  DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT program)
install(FILES ${scripts}/tenure.zsh RENAME _tenure
  DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions COMPONENT program)
install(FILES ${scripts}/tenure.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d COMPONENT program)

# The program prints its own man page, so it must run on this machine.
if(CMAKE_CROSSCOMPILING AND NOT CMAKE_CROSSCOMPILING_EMULATOR)
  message(STATUS "No man page: a cross build needs CMAKE_CROSSCOMPILING_EMULATOR to run `tenure manual`")
elseif(NOT TENURE_SANITIZE)
  # The date is that of the first configuration, so that later ones do not link the program again. For reproducible
  # builds, string(TIMESTAMP) obeys SOURCE_DATE_EPOCH.
  string(TIMESTAMP today %Y-%m-%d UTC)
  set(TENURE_MAN_PAGE_DATE ${today} CACHE STRING "The date in the man page's footer")
  add_custom_command(TARGET tenure_program POST_BUILD
    COMMAND tenure_program manual --date=${TENURE_MAN_PAGE_DATE} > ${CMAKE_CURRENT_BINARY_DIR}/tenure.1
    BYPRODUCTS ${CMAKE_CURRENT_BINARY_DIR}/tenure.1 VERBATIM)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/tenure.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT program)
endif()
