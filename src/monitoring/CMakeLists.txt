# The HTTP server of `tenure serve` and of replicas: probes, metrics and the status page.
if(NOT TENURE_BUILD_HTTP)
  return()
endif()
set(metrics)
if(TENURE_BUILD_PROMETHEUS)
  set(metrics tenure_metrics_prometheus)
endif()
tenure_layer(monitoring PART monitoring
  DEPS tenure_groups tenure_machine tenure_transport_streams ${metrics} Libevent::event OpenSSL::Crypto OpenSSL::SSL)
target_compile_definitions(tenure_monitoring INTERFACE TENURE_WITH_LIBEVENT=1
  PUBLIC $<$<BOOL:${TENURE_BUILD_PROMETHEUS}>:TENURE_WITH_PROMETHEUS=1>)
target_include_directories(tenure_monitoring SYSTEM PRIVATE
  $<TARGET_PROPERTY:nlohmann_json::nlohmann_json,INTERFACE_INCLUDE_DIRECTORIES>)

# The library contains the files of page/web as strings.
set(web_files)
foreach(name IN ITEMS api.js app.js dom.js group_views.js history_reader.js history_view.js icon.svg index.html
    parts.js place.js session_views.js state_views.js style.css time.js)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS page/web/${name})
  file(READ page/web/${name} content)
  string(APPEND web_files "{\"${name}\", R\"web_file(${content})web_file\"},\n")
endforeach()
file(CONFIGURE OUTPUT generated/web_files.inc CONTENT @web_files@ @ONLY)
target_include_directories(tenure_monitoring PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
