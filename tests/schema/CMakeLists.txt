# Protobuf's generated code for the schema in src/proto. The library has a codec of its own (src/codec), and tests compare
# the two: #include "tenure/v1/log.pb.h".
set(schemas ${PROJECT_SOURCE_DIR}/src/proto)
set(out ${PROJECT_BINARY_DIR}/proto)
file(MAKE_DIRECTORY ${out})
file(GLOB names CONFIGURE_DEPENDS RELATIVE ${schemas} ${schemas}/tenure/v1/*.proto)
list(TRANSFORM names PREPEND ${schemas}/ OUTPUT_VARIABLE inputs)
list(TRANSFORM names REPLACE "(.+)\\.proto$" "${out}/\\1.pb.cc" OUTPUT_VARIABLE sources)
list(TRANSFORM names REPLACE "(.+)\\.proto$" "${out}/\\1.pb.h" OUTPUT_VARIABLE headers)
# With `code_size`, messages are parsed by reflection, so there is less to compile.
add_custom_command(OUTPUT ${sources} ${headers}
  COMMAND protobuf::protoc --proto_path=${schemas} --cpp_out=code_size:${out} ${names}
  DEPENDS ${inputs} protobuf::protoc
  VERBATIM)

add_library(tenure_schema STATIC EXCLUDE_FROM_ALL ${sources})
target_compile_features(tenure_schema PUBLIC cxx_std_23)
target_compile_options(tenure_schema PRIVATE -w ${tenure_quiet_abseil})
tenure_test_code(tenure_schema)
# The generated files define the same names, so they cannot be compiled as one unit.
set_target_properties(tenure_schema PROPERTIES UNITY_BUILD OFF)
target_include_directories(tenure_schema SYSTEM PUBLIC ${out})
target_link_libraries(tenure_schema PUBLIC protobuf::libprotobuf Threads::Threads)
