# Tests of the program's parts that need no cluster.
if(NOT TARGET tenure_cli)
  return()
endif()
tenure_test(cli_test
  SOURCES bench/schedule_test.cc flags/flags_test.cc flags/help_test.cc flags/moment_test.cc flags/serve_options_test.cc
    io/log_format_test.cc output/json_test.cc output/table_test.cc supervisor/inbox_test.cc supervisor/kept_output_test.cc
    supervisor/system_calls_test.cc
  DEPS tenure_cli_flags tenure::tenure nlohmann_json::nlohmann_json CLOCK SHARDS 1)
if(TARGET tenure_monitoring)
  target_sources(cli_test PRIVATE serve/health/health_test.cc ../monitoring/http_server_test.cc)
endif()
if(NOT TARGET process_test)
  return()
endif()
tenure_add_to_test(process_test SOURCES supervisor/runner_test.cc supervisor/terminal_test.cc)
tenure_script_test(cli_scripts.interrupt COMMAND python3 -B supervisor/interrupt_test.py $<TARGET_FILE:tenure_program>
  DEPS tenure_program PROCESS)

foreach(tool IN ITEMS mandoc bash zsh fish)
  tenure_script_test(cli_scripts.help_in_${tool} COMMAND bash flags/help_tools.sh $<TARGET_FILE:tenure_program> ${tool}
    DEPS tenure_program PROCESS)
endforeach()

if(TENURE_BUILD_HTTP2 AND TARGET replica_program)
  _tenure_executable(hold_locks TEST SOURCES serve/page/hold_locks.cc DEPS tenure::http2)
  set_target_properties(hold_locks PROPERTIES EXCLUDE_FROM_ALL ON)
  tenure_script_test(cli_scripts.status_page COMMAND python3 -B serve/page/page_test.py ${PROJECT_BINARY_DIR}/bin
    DEPS tenure_program replica_program hold_locks PROCESS SLOW)
endif()
