find_package(GTest CONFIG REQUIRED)
include(tenure_test.cmake)
include(manual/blocks.cmake)
# GCC takes the clean-up of a nested aggregate for a read of uninitialised memory.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
# Optimising the tests fully would take several times as long as running them.
if(NOT TENURE_TEST_OPTIONS)
  set(TENURE_TEST_OPTIONS -Og)
endif()

# What `cmake --install` needs.
add_custom_target(installed_targets)
foreach(part IN LISTS TENURE_PARTS ITEMS c)
  if(TARGET tenure_part_${part})
    add_dependencies(installed_targets tenure_part_${part})
  endif()
endforeach()
if(TARGET tenure_program)
  add_dependencies(installed_targets tenure_program)
endif()

# The small folders share two programs: one for single layers, and one for the library as users link it.
tenure_test(parts_test SHARDS 3)
tenure_test(api_test DEPS tenure::all CLOCK)

# A folder can add to the targets of those before it.
foreach(folder IN ITEMS schema base protocol checker config loop testing machine raft storage transport client groups backends
    member backup open c sim process cli network etcd etcd_sim k8s_sim conformance stress examples metrics manual platform fuzz)
  add_subdirectory(${folder})
endforeach()
# A sanitizer would find nothing in these.
if(NOT TENURE_SANITIZE)
  foreach(folder IN ITEMS languages models postgres python repository)
    add_subdirectory(${folder})
  endforeach()
  file(GLOB forgotten */CMakeLists.txt)
  list(TRANSFORM forgotten REPLACE "/CMakeLists.txt$" "")
  get_property(added DIRECTORY PROPERTY SUBDIRECTORIES)
  list(REMOVE_ITEM forgotten ${added})
  if(forgotten)
    message(FATAL_ERROR "Add these folders to a list in tests/CMakeLists.txt: ${forgotten}")
  endif()
endif()
