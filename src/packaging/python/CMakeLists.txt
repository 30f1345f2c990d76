# What pyproject.toml builds: the C library, and the program without gRPC.
cmake_minimum_required(VERSION 4.4)
project(tenure_wheel CXX)

set(source ${CMAKE_CURRENT_SOURCE_DIR}/source)  # in a source distribution
if(NOT EXISTS ${source})
  get_filename_component(source ../../.. ABSOLUTE)
endif()
set(tenure_for_wheel ON)
set(TENURE_BUILD_GRPC OFF)
foreach(part IN ITEMS C HTTP2 PROGRAM SQLITE)
  set(TENURE_BUILD_${part} ON)
endforeach()
add_subdirectory(${source} tenure)

set_property(TARGET tenure_part_c PROPERTY VERSION)  # a wheel cannot hold links
install(TARGETS tenure_part_c LIBRARY DESTINATION _tenure_native COMPONENT wheel NAMELINK_SKIP)
install(TARGETS tenure_program RUNTIME DESTINATION _tenure_native COMPONENT wheel)
install(DIRECTORY ${source}/src/python/tenure DESTINATION . COMPONENT wheel PATTERN __pycache__ EXCLUDE)
