# Models of the rules that Tenure adds to published protocols. Each file is a test.
file(GLOB models CONFIGURE_DEPENDS *.pml)
foreach(model IN LISTS models)
  get_filename_component(name ${model} NAME_WE)
  add_test(NAME models.${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh ${model})
  set_tests_properties(models.${name} PROPERTIES LABELS "repository;slow" TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()
