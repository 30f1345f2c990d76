# Programs in other languages, built against the installed package alone.
if(TARGET tenure::c AND TARGET tenure_program AND TENURE_INSTALL)
  tenure_script_test(languages_scripts.installed COMMAND python3 -B installed_test.py ${PROJECT_BINARY_DIR}
    ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/support DEPS installed_targets PROCESS RUN_SERIAL SLOW TIMEOUT 900)
endif()
