tenure_layer(transport
  SOURCES inprocess.cc wire.cc
  DEPS tenure_base tenure_loop absl::any_invocable absl::span absl::status
    absl::statusor absl::strings Threads::Threads)

if(TENURE_BUILD_GRPC)
  add_subdirectory(grpc)
endif()
