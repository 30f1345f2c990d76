# A transport over TCP, built with the installed package alone (docs/internals/own_parts.md).
cmake_minimum_required(VERSION 4.4)
project(own_transport LANGUAGES CXX)

find_package(tenure 0.2 CONFIG REQUIRED COMPONENTS testing)
find_package(Threads REQUIRED)

add_library(tcp STATIC frame_socket.cc socket_loop.cc tcp_link.cc tcp_transport.cc)
target_link_libraries(tcp PUBLIC tenure::tenure Threads::Threads)

add_executable(three_members three_members.cc)
target_link_libraries(three_members PRIVATE tcp)

add_executable(check_contract check_contract.cc)
target_link_libraries(check_contract PRIVATE tcp tenure::testing)
