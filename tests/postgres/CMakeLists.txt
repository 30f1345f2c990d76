# The kit for PostgreSQL from Python and SQL, Idempotency-Key over HTTP, and examples/bank. tests/manual has the kit from C++.
if(NOT TARGET tenure::c OR NOT TARGET tenure_program)
  return()
endif()
function(postgres_test name)
  tenure_script_test(postgres_scripts.${name} COMMAND /usr/bin/python3 -B ${name}_test.py PROCESS
    DEPS tenure_part_c tenure_program ${ARGN}
    ENVIRONMENT LD_LIBRARY_PATH=${PROJECT_BINARY_DIR}/lib PROGRAMS=${PROJECT_BINARY_DIR}/bin
      PYTHONPATH=${PROJECT_SOURCE_DIR}/src/python:${PROJECT_SOURCE_DIR}/tests/support:${PROJECT_SOURCE_DIR}/tests/python)
endfunction()
postgres_test(drivers)
postgres_test(kit)
postgres_test(middleware)
if(libpq_headers AND libpq_library)
  tenure_program(http_service SOURCES http_service.cc DEPS tenure_local nlohmann_json::nlohmann_json ${libpq_library})
  target_include_directories(http_service_program SYSTEM PRIVATE ${libpq_headers})
  postgres_test(http http_service_program)
endif()
if(TARGET bank_program)
  postgres_test(bank bank_program RUN_SERIAL SLOW TIMEOUT 2400)
endif()
