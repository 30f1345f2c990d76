# Checks of rules that the compiler cannot enforce, and tests of those checks.
foreach(check IN ITEMS check_layers check_mutants check_pitfalls check_schema)
  add_test(NAME repository.${check}
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${check}.sh ${PROJECT_SOURCE_DIR})
  add_test(NAME repository.${check}_catches
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${check}_test.sh)
  set_tests_properties(repository.${check} PROPERTIES LABELS repository TIMEOUT 60)
  set_tests_properties(repository.${check}_catches PROPERTIES LABELS "repository;slow" TIMEOUT 300)
endforeach()
add_test(NAME repository.report COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/report_test.sh)
set_tests_properties(repository.report PROPERTIES LABELS repository TIMEOUT 60)
add_test(NAME repository.newer COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/newer_test.sh)
set_tests_properties(repository.newer PROPERTIES LABELS "repository;slow" TIMEOUT 240
  ENVIRONMENT CXX=${CMAKE_CXX_COMPILER})
add_test(NAME repository.check_log_events COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_log_events.sh ${PROJECT_SOURCE_DIR})
set_tests_properties(repository.check_log_events PROPERTIES LABELS repository TIMEOUT 60)
