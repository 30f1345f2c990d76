# With TENURE_PRECOMPILE_HEADERS, the headers that nearly every layer includes are compiled only once.
#
#   tenure_use_precompiled(<target>)
#       The target's sources start with those headers. Without the option, it does nothing.
#
# Only the presets `trial` and `quick` set the option, because ccache does not cache such builds by default
# (https://ccache.dev/manual/4.7.html#_precompiled_headers).

function(tenure_use_precompiled target)
  if(NOT TARGET tenure_precompiled)
    return()
  endif()
  target_precompile_headers(${target} REUSE_FROM tenure_precompiled)
  # The target needs the options that the headers were compiled with
  # (https://cmake.org/cmake/help/v4.4/command/target_precompile_headers.html#reusing-precompile-headers).
  get_target_property(options tenure_precompiled COMPILE_OPTIONS)
  target_compile_options(${target} PRIVATE ${options})
endfunction()

if(NOT TENURE_PRECOMPILE_HEADERS)
  return()
endif()

# CMake precompiles headers only for a target that has a source file.
file(CONFIGURE OUTPUT precompiled.cc CONTENT "")
add_library(tenure_precompiled OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/precompiled.cc)
set_target_properties(tenure_precompiled PROPERTIES CXX_EXTENSIONS OFF)
target_include_directories(tenure_precompiled PRIVATE ${PROJECT_SOURCE_DIR}/include)
target_link_libraries(tenure_precompiled PRIVATE tenure_build_flags absl::statusor)
target_compile_options(tenure_precompiled PRIVATE -fPIC -pthread -fno-semantic-interposition ${TENURE_LIBRARY_OPTIONS})
# Of Tenure's headers, only public ones belong here.
target_precompile_headers(tenure_precompiled PRIVATE
  <algorithm> <atomic> <condition_variable> <deque> <functional> <map> <memory> <mutex> <optional> <set> <stop_token>
  <string> <thread> <variant> <vector>
  <absl/container/btree_map.h> <absl/container/btree_set.h> <absl/container/flat_hash_map.h>
  <absl/container/flat_hash_set.h> <absl/container/inlined_vector.h> <absl/functional/any_invocable.h>
  <absl/functional/function_ref.h> <absl/status/statusor.h> <absl/strings/escaping.h> <absl/strings/str_cat.h>
  <absl/strings/str_format.h> <absl/strings/str_join.h> <absl/strings/str_replace.h> <absl/strings/str_split.h>
  <absl/time/time.h>
  <tenure/member.h> <tenure/storage.h> <tenure/tenure.h> <tenure/transport.h> <tenure/wire.h>)
