# The HTTP server of `tenure serve`, and the health checks that it shares with systemd's notifications.

# Declares an option that defaults to ON if its library is found, and defines the target `target` for that library.
function(tenure_optional_library option help target header library package)
  if(DEFINED ${option} AND NOT ${option})
    return()
  endif()
  find_path(${option}_INCLUDE_DIR ${header})
  find_library(${option}_LIBRARY ${library})
  mark_as_advanced(${option}_INCLUDE_DIR ${option}_LIBRARY)
  if(${option}_INCLUDE_DIR AND ${option}_LIBRARY)
    option(${option} "${help}" ON)
    add_library(${target} UNKNOWN IMPORTED GLOBAL)
    set_target_properties(${target} PROPERTIES IMPORTED_LOCATION "${${option}_LIBRARY}"
      INTERFACE_INCLUDE_DIRECTORIES "${${option}_INCLUDE_DIR}")
  elseif(${option})
    message(FATAL_ERROR "${option} needs ${package}")
  else()
    message(STATUS "${option} is off, because ${package} is missing")
  endif()
endfunction()
tenure_optional_library(TENURE_BUILD_HTTP "Build the HTTP server of `tenure serve`"
  tenure_libevent event2/http.h event libevent-dev)
tenure_optional_library(TENURE_BUILD_SYSTEMD "Let `tenure serve` notify systemd"
  tenure_libsystemd systemd/sd-daemon.h systemd libsystemd-dev)

target_sources(tenure_cli PRIVATE ../health/health.cc ../health/service_manager.cc)

if(TARGET tenure_libsystemd)
  target_link_libraries(tenure_cli PRIVATE tenure_libsystemd)
  target_compile_definitions(tenure_cli PUBLIC TENURE_WITH_SYSTEMD=1)
endif()
if(NOT TARGET tenure_libevent)
  target_sources(tenure_cli PRIVATE no_http_service.cc)
  return()
endif()
target_sources(tenure_cli PRIVATE http_connection.cc http_request.cc http_server.cc http_service.cc routes.cc)
target_link_libraries(tenure_cli PUBLIC tenure_libevent tenure_transport_streams OpenSSL::SSL)
target_compile_definitions(tenure_cli PUBLIC TENURE_WITH_LIBEVENT=1)
if(TENURE_BUILD_PROMETHEUS)
  target_link_libraries(tenure_cli PRIVATE tenure::prometheus)
  target_compile_definitions(tenure_cli PUBLIC TENURE_WITH_PROMETHEUS=1)
endif()
