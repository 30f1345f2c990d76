# Stands in for what protobuf installs since 22: only this names the libraries of Abseil that it needs.
message(STATUS "protobuf's own configuration was used")
add_library(protobuf::libprotobuf INTERFACE IMPORTED)
add_executable(protobuf::protoc IMPORTED)
set_target_properties(protobuf::protoc PROPERTIES IMPORTED_LOCATION /bin/true)
