if(NOT TARGET tenure::c OR NOT TARGET tenure_program)
  return()
endif()
# Debian's interpreter has the frameworks, but pydantic 1. current.sh has newer ones.
foreach(name IN ITEMS blocks classes closing django functions group_threads interface jobs memory misplaced neighbours
    pool_jobs process records running_work takeover uncommitted values)
  tenure_script_test(python_scripts.${name} COMMAND /usr/bin/python3 -B -X dev ${name}_test.py DEPS tenure_part_c tenure_program PROCESS
    ENVIRONMENT LD_LIBRARY_PATH=${PROJECT_BINARY_DIR}/lib PROGRAMS=${PROJECT_BINARY_DIR}/bin "LACKS=pydantic_core sqlmodel"
      PYTHONPATH=${PROJECT_SOURCE_DIR}/src/python:${PROJECT_SOURCE_DIR}/tests/support)
endforeach()
