if(NOT TENURE_BUILD_PROMETHEUS)
  message(STATUS "No prometheus-cpp (prometheus-cpp-dev): the metrics are not tested")
  return()
endif()
# The sink, and the values of members and clients in virtual time.
tenure_test(metrics_test SOURCES sink_test.cc values_test.cc
  DEPS tenure_testing tenure_local tenure_member tenure_metrics_prometheus SHARDS 1 APART)

# examples/monitoring and docs/operate/metrics.md, with a real Prometheus and real members.
if(TARGET tenure_program AND TARGET monitored_program AND TENURE_BUILD_SQLITE)
  tenure_test(monitoring_test SOURCES incidents_test.cc monitoring_test.cc scrape_record.cc
    DEPS process_harness LABEL process TIMEOUT 180 USES_TREE APART)
  add_dependencies(monitoring_test monitored_program)
endif()
