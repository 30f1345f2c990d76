# examples/monitoring/traced.cc, with OpenTelemetry's library.
if(TARGET examples_test)
  set(traced)
  if(TARGET traced_program)
    set(traced traced_program)
  endif()
  tenure_script_test(metrics_scripts.traced COMMAND python3 -B traced_test.py ${PROJECT_BINARY_DIR}/bin
    DEPS tenure_program ${traced} PROCESS SLOW)
endif()

if(NOT TENURE_BUILD_PROMETHEUS)
  message(STATUS "No prometheus-cpp (prometheus-cpp-dev): the metrics are not tested")
  return()
endif()
# The sink, and the values of members and clients in virtual time.
tenure_add_to_test(parts_test SOURCES sink_test.cc values_test.cc
  DEPS tenure_testing tenure_local tenure_member tenure_metrics_prometheus)

# examples/monitoring and docs/operate/metrics.md, with a real Prometheus and real members.
if(TARGET examples_test AND TARGET monitored_program)
  tenure_add_to_test(examples_test SOURCES incidents_test.cc monitoring_test.cc scrape_record.cc)
  add_dependencies(examples_test monitored_program)
endif()
