if(NOT TARGET tenure_c_interface)
  return()
endif()
tenure_add_to_test(api_test SOURCES arguments_test.cc calls_test.cc cxx17_test.cc elector_test.cc group_test.cc
  shutdown_test.cc signal_test.cc value_test.cc DEPS tenure_c_interface tenure::all tenure_testing)
if(TARGET tenure::c)
  tenure_script_test(c_scripts.interface COMMAND python3 interface.py $<TARGET_FILE:tenure::c> DEPS tenure_part_c)
endif()
