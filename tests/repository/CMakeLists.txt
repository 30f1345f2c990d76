# Checks of rules that the compiler cannot enforce, and tests of those checks.
foreach(check IN ITEMS layers log_events mutants options schema sources)
  tenure_script_test(repository_scripts.${check} COMMAND bash check_${check}.sh ${PROJECT_SOURCE_DIR} MAIN)
endforeach()
foreach(test IN ITEMS check_layers check_manual check_mutants check_schema check_sources fuzz joined_files old_libraries release run)
  tenure_script_test(repository_scripts.${test}_test COMMAND bash ${test}_test.sh SLOW)
endforeach()
tenure_script_test(repository_scripts.toolchain_test COMMAND bash toolchain_test.sh)
tenure_script_test(repository_scripts.report_test COMMAND bash report_test.sh MAIN)
