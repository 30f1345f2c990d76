# The kit for PostgreSQL, the handlers for HTTP and gRPC on it, and the services of examples/bank and examples/orders.
if(TARGET PkgConfig::pqxx AND libpq_headers AND libpq_library)
  # One process, so that PostgreSQL starts once.
  tenure_test(postgres_test SOURCES driver_test.cc grpc_test.cc pqxx_test.cc ../manual/postgres.cc
    DEPS tenure_local gRPC::grpc++ protobuf::libprotobuf PkgConfig::pqxx ${libpq_library} PROCESS SHARDS 1 USES_TREE)
  tenure_manual_blocks(postgres_test kit_charge_with_pqxx kit_grpc_handler kit_own_driver)
  target_include_directories(postgres_test SYSTEM PRIVATE ${libpq_headers})
  target_compile_options(postgres_test PRIVATE -Wno-deprecated-declarations)  # as for examples/orders
endif()

if(NOT TARGET tenure::c OR NOT TARGET tenure_program)
  return()
endif()
function(postgres_test name)
  tenure_script_test(postgres_scripts.${name} COMMAND /usr/bin/python3 -B ${name}_test.py PROCESS
    DEPS tenure_part_c tenure_program ${ARGN}
    ENVIRONMENT LD_LIBRARY_PATH=${PROJECT_BINARY_DIR}/lib PROGRAMS=${PROJECT_BINARY_DIR}/bin "LACKS=pg8000 sqlmodel"
      PYTHONPATH=${PROJECT_SOURCE_DIR}/src/python:${PROJECT_SOURCE_DIR}/tests/support:${PROJECT_SOURCE_DIR}/tests/python)
endfunction()
postgres_test(drivers)
postgres_test(habits)
postgres_test(kit)
postgres_test(middleware)
postgres_test(released_data)
postgres_test(session)
if(libpq_headers AND libpq_library)
  tenure_program(http_service SOURCES http_service.cc DEPS tenure_local nlohmann_json::nlohmann_json ${libpq_library})
  target_include_directories(http_service_program SYSTEM PRIVATE ${libpq_headers})
  target_compile_options(http_service_program PRIVATE -fno-rtti)
  postgres_test(http http_service_program)
endif()
if(TARGET bank_program AND TARGET orders_program)
  postgres_test(bank bank_program orders_program RUN_SERIAL SLOW TIMEOUT 2400)
endif()
