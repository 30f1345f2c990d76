# The schema. The storage on disk uses generated code, as floor tenure_proto: #include "tenure/v1/log.pb.h".
# Frames, commands and snapshots have a codec of their own (src/codec). Their generated code is for the tests
# that compare both: tenure_published_frames and tenure_published.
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
  if(schema MATCHES "/(log|storage)\\.proto$")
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

function(_tenure_published target out kind)  # and the names of its schemas
  set(sources_of_target)
  foreach(name IN LISTS ARGN)
    _tenure_generate(tenure/v1/${name}.proto ${out} ${kind} sources_of_target)
  endforeach()
  add_library(${target} STATIC EXCLUDE_FROM_ALL ${sources_of_target})
  target_compile_features(${target} PUBLIC cxx_std_20)
  target_compile_options(${target} PRIVATE -w)
  tenure_test_code(${target})
  set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  target_include_directories(${target} SYSTEM PUBLIC ${out})
  target_link_libraries(${target} PUBLIC protobuf::libprotobuf Threads::Threads)
  if(NOT "log" IN_LIST ARGN)
    target_link_libraries(${target} PUBLIC tenure_proto)
  endif()
endfunction()
if(TENURE_BUILD_TESTS)
  _tenure_published(tenure_published_frames ${out} ${kind} client peer)
  if(kind STREQUAL "lite")
    _tenure_published(tenure_published ${out}_published speed command snapshot log)
  else()
    _tenure_published(tenure_published ${out}_published speed command snapshot)
  endif()
endif()

# What consensus speaks of, to and from the schema.
tenure_floor(schema SOURCES consensus.cc DEPS tenure_base tenure_proto)
