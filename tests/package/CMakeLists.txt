# Tests the Debian packages, and embedding Tenure in another project. .ci/package runs run.sh on the preset `package`.
if(TARGET tenure::tenure AND NOT TENURE_SANITIZE)
  add_test(NAME package.debian
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/debian.sh ${PROJECT_BINARY_DIR})
  set_tests_properties(package.debian PROPERTIES LABELS "package;slow" TIMEOUT 300)
  # Builds the library twice more.
  add_test(NAME package.embedding
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/embedding.sh ${PROJECT_BINARY_DIR})
  set_tests_properties(package.embedding PROPERTIES LABELS "package;slow" TIMEOUT 1200 COST 1000)
endif()
if(TENURE_BUILD_GRPC AND TENURE_BUILD_SQLITE AND NOT TENURE_SANITIZE)
  add_test(NAME package.warnings COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/warnings.sh)
  set_tests_properties(package.warnings PROPERTIES LABELS "package;slow" TIMEOUT 300)
endif()
