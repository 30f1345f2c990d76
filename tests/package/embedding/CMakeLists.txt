# A user's project that embeds Tenure's sources.
cmake_minimum_required(VERSION 4.4)
project(tenure_embedding LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(TENURE_SOURCE "" CACHE PATH "Where Tenure's sources are")

# Imitates a project that also embeds gRPC's sources. The target is then named grpc++.
option(EMBEDDING_MAKES_GRPC "Define grpc++, from the installed libraries" OFF)
if(EMBEDDING_MAKES_GRPC)
  find_package(PkgConfig REQUIRED)
  pkg_check_modules(installed_grpc REQUIRED IMPORTED_TARGET grpc++)
  add_library(grpc++ INTERFACE)
  target_link_libraries(grpc++ INTERFACE PkgConfig::installed_grpc)
endif()

include(FetchContent)
FetchContent_Declare(tenure SOURCE_DIR ${TENURE_SOURCE})
FetchContent_MakeAvailable(tenure)

# The default target has only programs that link tenure::tenure.
add_executable(core ../consumer/core.cc)
target_link_libraries(core PRIVATE tenure::tenure)
if(TARGET tenure::grpc)
  add_executable(everything EXCLUDE_FROM_ALL ../consumer/all.cc)
  target_link_libraries(everything PRIVATE tenure::all)
endif()

# Two plugins that both contain Tenure, and a program that loads them.
foreach(plugin IN ITEMS one two)
  add_library(${plugin} MODULE ../consumer/core.cc)
  target_compile_definitions(${plugin} PRIVATE main=${plugin})
  target_link_libraries(${plugin} PRIVATE tenure::tenure)
endforeach()
add_executable(loader loader.cc)
target_link_libraries(loader PRIVATE ${CMAKE_DL_LIBS})
