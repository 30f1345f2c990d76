# The schema, as floor tenure_proto: #include "tenure/v1/peer.pb.h". Messages only: the transports carry frames
# of bytes and need no generated services. Commands and snapshots have a codec of their own (src/machine/wire.h):
# their messages, tenure_published, are for the tests that compare both.
file(GLOB schemas CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}
  ${CMAKE_CURRENT_SOURCE_DIR}/tenure/v1/*.proto)
list(TRANSFORM schemas PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ OUTPUT_VARIABLE schema_files)

# Generates <schema> below <out>, and adds its source to the list <sources>. `options` are of protoc's C++
# generator. Schemas import one another, so a change to one makes all anew: they are few and quick.
function(_tenure_generate schema out options sources)
  file(MAKE_DIRECTORY ${out})
  string(REGEX REPLACE "\\.proto$" ".pb" base ${out}/${schema})
  add_custom_command(OUTPUT ${base}.cc ${base}.h
    COMMAND protobuf::protoc --proto_path=${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${options}:${out} ${schema}
    DEPENDS ${schema_files} protobuf::protoc
    COMMENT "Generating ${schema}"
    VERBATIM)
  set(${sources} ${${sources}} ${base}.cc PARENT_SCOPE)
endfunction()

# `lite`: without descriptors. Protobuf keeps one table of them for the whole process, and ends the process if
# two shared objects that both contain this library add the same schema
# (DescriptorPool::InternalAddGeneratedFile in google/protobuf/descriptor.cc). With the address sanitizer they have
# them: tests/fuzz fills messages by their descriptors.
set(kind lite)
if(TENURE_SANITIZE STREQUAL "address")
  set(kind speed)
endif()
set(out ${PROJECT_BINARY_DIR}/proto)
set(generated)
foreach(schema IN LISTS schemas)
  if(NOT schema MATCHES "/(command|snapshot)\\.proto$")
    _tenure_generate(${schema} ${out} ${kind} generated)
  endif()
endforeach()

tenure_floor(proto SOURCES ${generated} DEPS protobuf::libprotobuf Threads::Threads)
if(generated)
  # Not our code: its warnings, and what overflows in it, are protoc's affair.
  target_compile_options(tenure_proto PRIVATE -w)
  # Generated files share names, so each is a unit.
  set_target_properties(tenure_proto PROPERTIES UNITY_BUILD OFF)
  if(TENURE_SANITIZE STREQUAL "address")
    set_source_files_properties(${generated} PROPERTIES COMPILE_OPTIONS -fno-sanitize=all)
  endif()
  target_include_directories(tenure_proto SYSTEM PUBLIC ${out})
endif()
if(TENURE_BUILD_TESTS)
  set(published)
  set(compared tenure/v1/command.proto tenure/v1/snapshot.proto)
  if(kind STREQUAL "lite")
    list(APPEND compared tenure/v1/log.proto)
  endif()
  foreach(schema IN LISTS compared)
    _tenure_generate(${schema} ${out}_published speed published)
  endforeach()
  add_library(tenure_published STATIC EXCLUDE_FROM_ALL ${published})
  target_compile_features(tenure_published PUBLIC cxx_std_20)
  target_compile_options(tenure_published PRIVATE -w)
  tenure_test_code(tenure_published)
  set_target_properties(tenure_published PROPERTIES UNITY_BUILD OFF)
  target_include_directories(tenure_published SYSTEM PUBLIC ${out}_published)
  target_link_libraries(tenure_published PUBLIC protobuf::libprotobuf Threads::Threads)
  if(kind STREQUAL "speed")
    target_link_libraries(tenure_published PUBLIC tenure_proto)
  endif()
endif()

# What consensus speaks of, to and from the schema.
tenure_floor(schema SOURCES consensus.cc DEPS tenure_base tenure_proto)
