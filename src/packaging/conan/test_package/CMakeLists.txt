cmake_minimum_required(VERSION 4.4)
project(tenure_test_package LANGUAGES CXX)

find_package(tenure CONFIG REQUIRED COMPONENTS all testing ${OPTIONAL_PARTS})
add_executable(take_lock take_lock.cc)
target_link_libraries(take_lock PRIVATE tenure::all)
