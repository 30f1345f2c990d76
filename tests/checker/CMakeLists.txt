add_library(tenure_checker STATIC lock_history.cc lock_model.cc value_history.cc)
target_include_directories(tenure_checker PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(tenure_checker PRIVATE tenure_build_flags
  PUBLIC tenure_base absl::strings absl::time)
set_target_properties(tenure_checker PROPERTIES CXX_EXTENSIONS OFF
  ARCHIVE_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/layers)
tenure_use_precompiled(tenure_checker)
tenure_add_to_test(parts_test SOURCES checker_test.cc DEPS tenure_checker)
