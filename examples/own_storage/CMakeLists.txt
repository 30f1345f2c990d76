# A project of its own, which needs only the installed package (docs/internals/own_parts.md).
cmake_minimum_required(VERSION 4.4)
project(own_storage LANGUAGES CXX)
find_package(tenure CONFIG REQUIRED COMPONENTS testing)
find_package(OpenSSL REQUIRED)
find_package(Threads REQUIRED)
add_executable(check_file_storage check_file_storage.cc)
target_link_libraries(check_file_storage PRIVATE tenure::testing OpenSSL::Crypto Threads::Threads)
