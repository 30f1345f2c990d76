# Each subdirectory with a CMakeLists.txt is one area of tests. Areas are found automatically.
find_package(GTest CONFIG REQUIRED)
include(GoogleTest)
# At -O3, GCC 12 takes the copy of an empty std::optional or of a variant for a read of uninitialised memory.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)

# Builds only the tests that the sanitizer builds run.
add_custom_target(unit_tests)
# What `tests/run.sh` builds, and what `--all` adds to that and to the default target.
add_custom_target(main_tests)
add_custom_target(apart)

file(GLOB areas CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
# These areas start no threads, so the thread sanitizer's run skips them. That saves a quarter of its build time. An
# area can override this for single tests by setting TENURE_TESTS_WITHOUT_THREADS.
set(areas_without_threads checker cli config etcd_sim k8s_sim machine raft sim)
foreach(area IN LISTS areas)
  get_filename_component(area ${area} DIRECTORY)
  set(TENURE_TESTS_WITHOUT_THREADS OFF)
  if(area IN_LIST areas_without_threads)
    set(TENURE_TESTS_WITHOUT_THREADS ON)
  endif()
  add_custom_target(area_${area})
  add_custom_target(unit_${area})
  add_dependencies(unit_tests unit_${area})
  add_subdirectory(${area})
endforeach()

# tests/run.sh names the programs that it leaves out.
get_property(apart GLOBAL PROPERTY TENURE_TESTS_APART)
list(JOIN apart " " apart)
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/apart.txt "${apart}\n")
