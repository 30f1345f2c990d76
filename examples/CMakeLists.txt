# Example programs. They use only Tenure's public API.
if(NOT TARGET tenure::all OR NOT TENURE_BUILD_GRPC)
  return()
endif()
if(NOT TARGET CLI11::CLI11)
  message(FATAL_ERROR "The examples need CLI11 (libcli11-dev); or set TENURE_BUILD_EXAMPLES=OFF")
endif()

add_compile_options(${TENURE_TEST_OPTIONS})

tenure_program(first_lock SOURCES first_lock.cc DEPS tenure::replica)
tenure_program(twenty_lines SOURCES twenty_lines.cc DEPS tenure::all)
tenure_program(scheduler SOURCES scheduler.cc DEPS tenure::all)
tenure_program(consumer SOURCES consumer.cc DEPS tenure::all)
tenure_program(routed_accounts SOURCES routed_accounts.cc DEPS tenure::all absl::str_format)
tenure_program(replica SOURCES replica.cc DEPS tenure::all gRPC::grpc++ absl::str_format)
tenure_carry_libstdcxx(replica_program)  # for the image
if(TARGET tenure::monitoring)
  target_link_libraries(replica_program PRIVATE tenure::monitoring)
  target_compile_definitions(replica_program PRIVATE WITH_MONITORING)
endif()
if(TARGET tenure::prometheus AND TARGET prometheus-cpp::pull)
  tenure_program(monitored SOURCES monitoring/monitored.cc DEPS tenure::all tenure::prometheus prometheus-cpp::pull)
endif()

find_package(opentelemetry-cpp CONFIG QUIET COMPONENTS sdk exporters_ostream
  HINTS ${PROJECT_SOURCE_DIR}/build/tools/opentelemetry)  # from tests/setup.sh
if(opentelemetry-cpp_FOUND)
  tenure_program(traced SOURCES monitoring/traced.cc
    DEPS tenure::all opentelemetry-cpp::trace opentelemetry-cpp::ostream_span_exporter)
endif()

find_path(TENURE_HIREDIS_HEADERS hiredis/hiredis.h)
find_library(TENURE_HIREDIS hiredis)
if(TENURE_HIREDIS_HEADERS AND TENURE_HIREDIS)
  tenure_program(redis_failover SOURCES failover/redis_failover.cc DEPS tenure::all ${TENURE_HIREDIS})
  target_include_directories(redis_failover_program SYSTEM PRIVATE ${TENURE_HIREDIS_HEADERS})
endif()
if(TENURE_HIREDIS_HEADERS AND TENURE_HIREDIS AND TENURE_BUILD_SQLITE)
  tenure_program(event_consumer SOURCES event_consumer.cc DEPS tenure::all ${tenure_sqlite_target} ${TENURE_HIREDIS})
  target_include_directories(event_consumer_program SYSTEM PRIVATE ${TENURE_HIREDIS_HEADERS})
endif()

find_path(libpq_headers libpq-fe.h PATH_SUFFIXES postgresql pgsql)
find_library(libpq_library pq)
find_package(PkgConfig QUIET)
if(PKG_CONFIG_FOUND AND NOT CMAKE_CROSSCOMPILING)
  pkg_check_modules(httplib QUIET IMPORTED_TARGET cpp-httplib)
  pkg_check_modules(pqxx QUIET IMPORTED_TARGET GLOBAL libpqxx>=6.4)
endif()
if(libpq_headers AND libpq_library AND httplib_FOUND)
  tenure_program(bank SOURCES bank/bank.cc DEPS tenure::replica PkgConfig::httplib ${libpq_library})
  target_include_directories(bank_program SYSTEM PRIVATE ${libpq_headers})
endif()

# The programs that local_cluster.sh runs besides `tenure`.
tenure_program(count_under_lock
  SOURCES count_under_lock.cc
  DEPS tenure::all CLI11::CLI11 gRPC::grpc++ absl::synchronization)
tenure_use_precompiled(count_under_lock_program)
tenure_program(account SOURCES account.cc)

add_custom_target(local_cluster_programs)
add_dependencies(local_cluster_programs count_under_lock_program account_program)
if(TARGET tenure_program)
  add_dependencies(local_cluster_programs tenure_program)
endif()

# A cross build's gRPC may come without the generators.
if(NOT TARGET protobuf::protoc OR NOT TARGET gRPC::grpc_cpp_plugin)
  message(STATUS "No example `orders`: it needs protoc and grpc_cpp_plugin")
  return()
endif()

# Makes the library <name>_schema from <name>/<name>.proto.
function(tenure_service_schema name)
  set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
  file(MAKE_DIRECTORY ${generated})
  file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${name}/${name})
  set(stem ${generated}/${path})
  add_custom_command(
    OUTPUT ${stem}.pb.cc ${stem}.pb.h ${stem}.grpc.pb.cc ${stem}.grpc.pb.h
    COMMAND protobuf::protoc --cpp_out=${generated} --grpc_out=${generated}
      --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> -I${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/${path}.proto
    DEPENDS ${name}/${name}.proto protobuf::protoc
    VERBATIM)
  add_library(${name}_schema STATIC ${stem}.pb.cc ${stem}.grpc.pb.cc)
  target_include_directories(${name}_schema SYSTEM PUBLIC ${generated})
  target_compile_features(${name}_schema PUBLIC cxx_std_23)
  # Generated code: ignore its warnings.
  target_compile_options(${name}_schema PRIVATE -w ${TENURE_TEST_OPTIONS})
  target_link_libraries(${name}_schema PUBLIC gRPC::grpc++ protobuf::libprotobuf)
endfunction()

if(TENURE_BUILD_SQLITE)
  tenure_service_schema(seats)
  tenure_program(seats SOURCES seats/seats.cc DEPS seats_schema tenure::all ${tenure_sqlite_target})
endif()

if(pqxx_FOUND)
  tenure_service_schema(orders)
  tenure_program(orders SOURCES orders/orders.cc DEPS orders_schema tenure::all PkgConfig::pqxx)
  # libpqxx 7.10 deprecates exec_params, and 6.4 lacks its successor.
  target_compile_options(orders_program PRIVATE -Wno-deprecated-declarations)
endif()
