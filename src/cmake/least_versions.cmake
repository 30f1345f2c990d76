# Refuses a library that is too old for a part of this build. docs/start/installing.md lists the same versions.
# A library that the embedding project compiles itself tells no version, and passes.

# `options` names the options that leave out the parts which need the library, if there are any.
function(tenure_need_version library least found options)
  if(found AND found VERSION_LESS least)
    if(options)
      set(or_leave_out ", or turn off ${options}")
    endif()
    message(FATAL_ERROR "Tenure needs ${library} ${least} or later, not ${found}. "
      "Set CMAKE_PREFIX_PATH to a newer one in a new build directory${or_leave_out}.")
  endif()
endfunction()

# The same for a library without a CMake package, whose header has the version in a macro.
function(tenure_need_header_version library least header macro options)
  if(EXISTS "${header}")
    file(STRINGS "${header}" line REGEX "^#define ${macro} +\"")
    string(REGEX MATCH "[0-9]+(\\.[0-9]+)+" found "${line}")
    tenure_need_version(${library} ${least} "${found}" "${options}")
  endif()
endfunction()

# This target came with that version.
if(NOT TARGET absl::any_invocable)
  message(FATAL_ERROR "Tenure needs Abseil 20220623 or later. Set CMAKE_PREFIX_PATH to a newer one.")
endif()
if(TENURE_BUILD_GRPC OR TENURE_BUILD_HTTP2)
  tenure_need_version(OpenSSL 3.0 "${OPENSSL_VERSION}" "TENURE_BUILD_GRPC and TENURE_BUILD_HTTP2")
endif()
tenure_need_version(OpenSSL 1.1.1 "${OPENSSL_VERSION}" "")
if(TENURE_BUILD_GRPC)
  tenure_need_version(gRPC 1.49 "${gRPC_VERSION}" TENURE_BUILD_GRPC)
  tenure_need_version(protobuf 3.21 "${Protobuf_VERSION}" TENURE_BUILD_GRPC)
endif()
if(TENURE_BUILD_HTTP2)
  tenure_need_header_version(nghttp2 1.39 "${NGHTTP2_INCLUDE_DIR}/nghttp2/nghttp2ver.h" NGHTTP2_VERSION
    TENURE_BUILD_HTTP2)
endif()
if(TENURE_BUILD_SQLITE)
  tenure_need_version(SQLite 3.37 "${SQLite3_VERSION}" TENURE_BUILD_SQLITE)
endif()
if(TENURE_BUILD_K8S)
  tenure_need_header_version(libcurl 7.68 "${TENURE_CURL_INCLUDE_DIR}/curl/curlver.h" LIBCURL_VERSION TENURE_BUILD_K8S)
endif()
if(TENURE_BUILD_HTTP)
  tenure_need_header_version(libevent 2.1.8 "${TENURE_BUILD_HTTP_INCLUDE_DIR}/event2/event-config.h" EVENT__VERSION
    TENURE_BUILD_HTTP)
endif()
# Its older packages tell no version, but this header came with 1.0.
if(TENURE_BUILD_PROMETHEUS AND prometheus-cpp_INCLUDE_DIR
    AND NOT EXISTS "${prometheus-cpp_INCLUDE_DIR}/prometheus/labels.h")
  tenure_need_version(prometheus-cpp 1.0 0.x TENURE_BUILD_PROMETHEUS)
endif()
if(TENURE_BUILD_K8S OR TENURE_BUILD_HTTP OR TENURE_BUILD_PROGRAM)
  tenure_need_version(nlohmann-json 3.9 "${nlohmann_json_VERSION}"
    "TENURE_BUILD_K8S, TENURE_BUILD_HTTP and TENURE_BUILD_PROGRAM")
endif()
if(TENURE_BUILD_PROGRAM)
  tenure_need_version(CLI11 2.1 "${CLI11_VERSION}" TENURE_BUILD_PROGRAM)
endif()
