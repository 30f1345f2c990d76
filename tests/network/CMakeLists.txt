# Tests real connections and processes under restarts, signals, slow links and resource limits.
if(NOT TARGET tenure_program OR NOT TARGET count_under_lock_program OR NOT TENURE_BUILD_HTTP2)
  return()
endif()
tenure_add_to_test(commands_test SOURCES proxies_test.cc restarts_test.cc signals_test.cc streams_test.cc
  DEPS tenure_transport_grpc tenure_transport_http2)
# A separate binary, because it replaces pthread_create.
tenure_test(thread_limit_test SOURCES thread_limit_test.cc
  DEPS process_harness tenure::all ${CMAKE_DL_LIBS} PROCESS)
if(TENURE_BUILD_GRPC AND TENURE_BUILD_SQLITE AND NOT TENURE_SANITIZE)
  tenure_script_test(network_scripts.dns COMMAND python3 -B dns_test.py ${PROJECT_BINARY_DIR}/bin
    DEPS tenure_program PROCESS SLOW)
  # tests/process/released.sh runs volunteers/released_test.py, which needs the last release.
  foreach(subject IN ITEMS churn crashes moves recipes released_data start)
    tenure_script_test(network_scripts.volunteers_${subject}
      COMMAND python3 -B volunteers/${subject}_test.py ${PROJECT_BINARY_DIR}/bin
      DEPS tenure_program replica_program PROCESS SLOW)
  endforeach()
  # Its 24 replicas leave too little CPU for the clusters of other tests.
  tenure_script_test(network_scripts.volunteers_deployments
    COMMAND python3 -B volunteers/deployments_test.py ${PROJECT_BINARY_DIR}/bin
    DEPS tenure_program replica_program PROCESS RUN_SERIAL SLOW)
  add_library(heap_meter MODULE EXCLUDE_FROM_ALL volunteers/heap_meter.cc)
  target_link_libraries(heap_meter PRIVATE tenure_build_flags Threads::Threads)
  set_target_properties(heap_meter PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  tenure_script_test(network_scripts.volunteers_leaks
    COMMAND python3 -B volunteers/leaks_test.py ${PROJECT_BINARY_DIR}/bin
    DEPS heap_meter tenure_program replica_program PROCESS RUN_SERIAL SLOW TIMEOUT 1800)
  if(TARGET tenure::c)
    tenure_script_test(network_scripts.volunteers_full_store
      COMMAND python3 -B volunteers/full_store_test.py ${PROJECT_BINARY_DIR}/bin
      DEPS tenure_part_c tenure_program replica_program PROCESS RUN_SERIAL SLOW
      ENVIRONMENT LD_LIBRARY_PATH=${PROJECT_BINARY_DIR}/lib PYTHONPATH=${PROJECT_SOURCE_DIR}/src/python)
  endif()
endif()
if(TENURE_BUILD_GRPC AND TARGET tenure::c AND NOT TENURE_SANITIZE)
  tenure_script_test(network_scripts.outage COMMAND python3 -B outage_test.py ${PROJECT_BINARY_DIR}/bin
    DEPS tenure_part_c tenure_program PROCESS RUN_SERIAL SLOW
    ENVIRONMENT LD_LIBRARY_PATH=${PROJECT_BINARY_DIR}/lib
      PYTHONPATH=${PROJECT_SOURCE_DIR}/src/python:${PROJECT_SOURCE_DIR}/tests/support)
endif()
