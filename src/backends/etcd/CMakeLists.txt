# The backend over etcd. The folders need no gRPC, so a simulation can run them.
tenure_layer(etcd_core PART etcd
  DEPS tenure_client tenure_engine_backend tenure_machine tenure_base absl::any_invocable absl::status absl::statusor absl::str_format absl::strings
    absl::time)
tenure_layer(etcd_grpc PART etcd
  DEPS tenure_config tenure_etcd_core tenure_transport_grpc gRPC::grpc++ absl::strings absl::time OpenSSL::Crypto)

if(NOT TENURE_BUILD_ETCD)
  return()
endif()
# In a unity build, GCC takes each source for a header, and objects to a coroutine that has a lambda.
target_compile_options(tenure_etcd_core PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
