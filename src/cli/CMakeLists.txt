# The `tenure` program. Most of its helpers are in two libraries, so that tests can link them. Those are not installed.
if(NOT TARGET CLI11::CLI11 OR NOT TARGET nlohmann_json::nlohmann_json)
  message(FATAL_ERROR "The program needs CLI11 and nlohmann-json (libcli11-dev, "
    "nlohmann-json3-dev); or set TENURE_BUILD_PROGRAM=OFF")
endif()

add_library(tenure_cli STATIC
  commands/seats.cc serve/audit_file.cc
  io/print.cc io/standard_error.cc io/standard_streams.cc io/terminal.cc
  output/json.cc output/list_printer.cc output/table.cc
  supervisor/child.cc supervisor/forked_process.cc supervisor/kept_output.cc supervisor/process_tree.cc
  supervisor/runner.cc supervisor/supervisor.cc supervisor/watchdog.cc supervisor/watchdog_process.cc
  supervisor/watchdog_spawner.cc)
target_link_libraries(tenure_cli
  PRIVATE tenure_build_flags tenure_groups nlohmann_json::nlohmann_json
  PUBLIC tenure_base tenure_config tenure_loop tenure_machine)
tenure_program_code(tenure_cli)
add_subdirectory(serve)

# The command line. It is a library of its own, because CLI11 takes long to compile.
add_library(tenure_cli_flags STATIC
  flags/backup_subcommands.cc flags/bench_subcommand.cc flags/cluster_subcommands.cc flags/completion.cc flags/flags.cc
  flags/help_subcommands.cc flags/help_topic.cc flags/history_subcommand.cc flags/lease_subcommands.cc flags/man_page.cc
  flags/moment.cc flags/serve_options.cc flags/serve_subcommand.cc flags/subcommand.cc flags/value_subcommand.cc)
target_link_libraries(tenure_cli_flags PRIVATE tenure_build_flags tenure_member CLI11::CLI11 PUBLIC tenure_cli)
tenure_program_code(tenure_cli_flags)
# `tenure completion` prints the same scripts that are installed.
set(scripts ${PROJECT_SOURCE_DIR}/src/packaging/completions)
foreach(shell IN ITEMS bash zsh fish)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${scripts}/tenure.${shell})
  file(READ ${scripts}/tenure.${shell} script)
  file(CONFIGURE OUTPUT generated/completions/${shell}.inc CONTENT [[R"script(@script@)script"]] @ONLY)
endforeach()
set(kit ${PROJECT_SOURCE_DIR}/src/sql/kit.sql)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${kit})
file(READ ${kit} script)
file(CONFIGURE OUTPUT generated/kit.inc CONTENT [[R"script(@script@)script"]] @ONLY)
target_include_directories(tenure_cli_flags PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)

if(NOT TARGET tenure_part_all)
  return()
endif()
tenure_program(tenure
  SOURCES serve/show_config.cc serve/monitoring.cc
    commands/backup.cc output/progress_meter.cc commands/bench.cc bench/load.cc
    commands/break.cc commands/connection.cc commands/elect.cc commands/inspect.cc commands/key_store.cc commands/leased_run.cc
    commands/lock.cc main.cc commands/member.cc commands/once.cc commands/quota.cc serve/serve.cc commands/status.cc
    commands/history.cc commands/history_cursor.cc commands/watch.cc commands/limit.cc commands/form_order.cc commands/init.cc commands/inspect_groups.cc
    commands/replicas.cc commands/value.cc commands/wait_notice.cc commands/work.cc supervisor/partition_runner.cc
  DEPS tenure_cli_flags tenure::all absl::synchronization nlohmann_json::nlohmann_json
  INSTALL)
tenure_program_code(tenure_program)
tenure_carry_libstdcxx(tenure_program)
if(TENURE_BUILD_PROMETHEUS)
  target_link_libraries(tenure_program PRIVATE tenure::prometheus)
endif()
tenure_define_parts(tenure_program SQLITE PROMETHEUS)

if(NOT TENURE_INSTALL)
  return()
endif()
install(FILES ${kit} DESTINATION ${CMAKE_INSTALL_DATADIR}/tenure COMPONENT program)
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
