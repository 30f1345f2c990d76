# Each directory here that has a CMakeLists.txt is one area of tests; there is no list to keep.
find_package(GTest CONFIG REQUIRED)
include(GoogleTest)

# What the sanitizer builds need, without what they do not run.
add_custom_target(unit_tests)
# What takes long to build, and is left to `tests/run.sh --all`.
add_custom_target(apart)

file(GLOB areas CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
# Pure code and virtual time: nothing there starts a thread, so the thread sanitizer, which would spend a
# quarter of its build on it, has nothing to see. An area says itself which of its tests are exceptions.
set(areas_without_threads checker cli machine raft sim)
foreach(area IN LISTS areas)
  get_filename_component(area ${area} DIRECTORY)
  set(TENURE_TESTS_WITHOUT_THREADS OFF)
  if(area IN_LIST areas_without_threads)
    set(TENURE_TESTS_WITHOUT_THREADS ON)
  endif()
  add_custom_target(area_${area})
  add_subdirectory(${area})
  set_property(DIRECTORY ${area} PROPERTY LABELS area:${area}:)  # for tests/run.sh --area
endforeach()
