if(TENURE_BUILD_HTTP2 AND TENURE_BUILD_SQLITE)
  tenure_program(tenure_training SOURCES training.cc DEPS tenure::all)
  # The same place if another project, such as the wheel's, has Tenure as a subdirectory.
  set_target_properties(tenure_training_program PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
elseif(TENURE_PROFILE)
  message(FATAL_ERROR "A profile's training needs TENURE_BUILD_HTTP2 and TENURE_BUILD_SQLITE")
endif()
