# The backend over Kubernetes' Leases. Its core needs no network, so a simulation can run it.
tenure_layer(k8s_core PART k8s
  DEPS tenure_client tenure_engine_backend absl::any_invocable absl::function_ref absl::status absl::statusor absl::strings absl::time)
tenure_layer(k8s_curl PART k8s
  DEPS tenure_k8s_core tenure_config tenure_loop absl::strings absl::time OpenSSL::Crypto Threads::Threads ${CMAKE_DL_LIBS})
# Both are needed only for their headers: libcurl is loaded at run time.
target_include_directories(tenure_k8s_core SYSTEM PRIVATE
  $<TARGET_PROPERTY:nlohmann_json::nlohmann_json,INTERFACE_INCLUDE_DIRECTORIES>)
target_include_directories(tenure_k8s_curl SYSTEM PRIVATE ${TENURE_CURL_INCLUDE_DIR})
