tenure_layer(transport
  DEPS tenure_base tenure_loop tenure_protocol absl::any_invocable absl::span absl::status
    absl::statusor absl::strings Threads::Threads)

if(TENURE_BUILD_GRPC OR TENURE_BUILD_HTTP2)
  add_subdirectory(streams)
endif()
if(TENURE_BUILD_HTTP2)
  add_subdirectory(http2)
endif()
if(TENURE_BUILD_GRPC)
  add_subdirectory(grpc)
endif()
