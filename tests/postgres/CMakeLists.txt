# The kit for PostgreSQL from Python and SQL, the HTTP middleware, and examples/bank. tests/manual has the C++ adapters.
if(NOT TARGET tenure::c OR NOT TARGET tenure_program)
  return()
endif()
function(postgres_test name)
  tenure_script_test(postgres_scripts.${name} COMMAND /usr/bin/python3 -B ${name}_test.py DEPS tenure_part_c tenure_program ${ARGN}
    ENVIRONMENT LD_LIBRARY_PATH=${PROJECT_BINARY_DIR}/lib PROGRAMS=${PROJECT_BINARY_DIR}/bin
      PYTHONPATH=${PROJECT_SOURCE_DIR}/src/python:${PROJECT_SOURCE_DIR}/tests/cli/serve/page)
endfunction()
postgres_test(kit TIMEOUT 240)
postgres_test(middleware TIMEOUT 240)
if(TARGET bank_program)
  postgres_test(bank bank_program SLOW TIMEOUT 2400)
endif()
