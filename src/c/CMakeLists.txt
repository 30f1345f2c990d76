# The C interface, and the shared library libtenure_c. The layer calls Open and StartReplica, so its user links
# tenure::replica or tenure::all.
tenure_layer(c_interface PART c
  DEPS tenure_client tenure_config tenure_groups absl::any_invocable absl::cleanup absl::function_ref absl::status
    absl::statusor absl::strings absl::time Threads::Threads)
# A sanitizer's build tests the layer alone.
if(TENURE_SANITIZE)
  return()
endif()

set(objects)
set(libraries)
foreach(part IN ITEMS c replica k8s sqlite http2 net tenure)
  _tenure_collect(${part} its_objects its_libraries)
  list(APPEND objects ${its_objects})
  list(APPEND libraries ${its_libraries})
endforeach()
list(REMOVE_DUPLICATES libraries)

# Sets <result> to whether the libraries can be part of a shared one. An archive without position-independent code cannot.
include(CheckCXXSourceCompiles)
function(tenure_links_shared result)
  set(CMAKE_REQUIRED_FLAGS -fPIC)
  set(CMAKE_REQUIRED_LINK_OPTIONS -shared -Wl,--no-undefined)
  set(CMAKE_REQUIRED_LIBRARIES ${ARGN})
  get_target_property(CMAKE_REQUIRED_INCLUDES OpenSSL::SSL INTERFACE_INCLUDE_DIRECTORIES)
  check_cxx_source_compiles([[
    #include <absl/status/status.h>
    #include <openssl/ssl.h>
    int main() { return SSL_CTX_new(TLS_method()) && absl::UnknownError("").ToString().empty(); }]] ${result})
endfunction()

# An embedding project that builds a dependency itself also answers for these two checks.
if(tenure_install_default)
  tenure_links_shared(TENURE_C_LINKS ${libraries})
  if(NOT TENURE_C_LINKS)
    message(STATUS "No tenure::c: build Abseil and OpenSSL with CMAKE_POSITION_INDEPENDENT_CODE, or as shared libraries")
    return()
  endif()
endif()

# BoringSSL has OpenSSL's names without versions. If it is loaded first, the dynamic linker binds the calls of this
# library and of libssl to it (check_match in glibc's elf/dl-lookup.c). No such lookup happens for a private copy.
if(TENURE_C_OWN_OPENSSL AND tenure_install_default AND OPENSSL_SSL_LIBRARY MATCHES "\\.so$")
  set(own ${OPENSSL_SSL_LIBRARY} ${OPENSSL_CRYPTO_LIBRARY})
  list(TRANSFORM own REPLACE "\\.so$" .a)
  # FindOpenSSL has asked pkg-config what the archives need, such as zlib.
  set(needs ${_OPENSSL_STATIC_LIBRARIES})
  list(REMOVE_ITEM needs ssl crypto)
  list(APPEND own ${libraries} ${needs})
  list(REMOVE_ITEM own OpenSSL::SSL OpenSSL::Crypto)
  tenure_links_shared(TENURE_C_LINKS_OWN_OPENSSL ${own})
  if(TENURE_C_LINKS_OWN_OPENSSL)
    set(system_libraries ${libraries})
    set(libraries ${own})
  else()
    message(STATUS "libtenure_c uses the shared OpenSSL, because libssl.a is missing. So it fails beside BoringSSL")
  endif()
endif()

function(tenure_c_library target directory)
  add_library(${target} SHARED ${objects})
  set(exported ${CMAKE_CURRENT_SOURCE_DIR}/exported.map)
  # The soname stays for as long as the binary interface does: docs/reference/compatibility.md.
  set_target_properties(${target} PROPERTIES LINKER_LANGUAGE CXX OUTPUT_NAME tenure_c EXPORT_NAME c
    SOVERSION 1 VERSION 1.${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR} LIBRARY_OUTPUT_DIRECTORY ${directory} LINK_DEPENDS ${exported})
  target_link_libraries(${target} PRIVATE ${ARGN})
  tenure_carry_libstdcxx(${target})
  # nodelete: its threads and its handlers for fork() outlive a dlclose().
  target_link_options(${target} PRIVATE
    "LINKER:--version-script=${exported},--no-undefined,--as-needed,--gc-sections,-z,nodelete")
endfunction()
tenure_c_library(tenure_part_c ${PROJECT_BINARY_DIR}/lib ${libraries})
add_library(tenure::c ALIAS tenure_part_c)
target_include_directories(tenure_part_c INTERFACE
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)

if(NOT TENURE_INSTALL)
  return()
endif()
install(TARGETS tenure_part_c EXPORT tenure-c
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT c_library NAMELINK_COMPONENT c_development)
install(FILES ${PROJECT_SOURCE_DIR}/include/tenure/c.h ${PROJECT_SOURCE_DIR}/include/tenure/cxx17.h
  DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/tenure COMPONENT c_development)
install(EXPORT tenure-c NAMESPACE tenure:: FILE tenure-c-config.cmake
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/tenure-c COMPONENT c_development)
install(FILES ${PROJECT_BINARY_DIR}/package/tenureConfigVersion.cmake RENAME tenure-c-config-version.cmake
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/tenure-c COMPONENT c_development)
tenure_install_pc(tenure-c "Tenure for C, C++17 and other languages" "" "-L\${libdir} -ltenure_c" c_development)
# Only for the Debian package libtenure-c1-system-openssl.
if(system_libraries AND PROJECT_IS_TOP_LEVEL)
  tenure_c_library(tenure_c_system_openssl ${CMAKE_CURRENT_BINARY_DIR} ${system_libraries})
  install(TARGETS tenure_c_system_openssl
    LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT c_system_openssl EXCLUDE_FROM_ALL NAMELINK_SKIP)
endif()
# Only for the Debian package. Elsewhere pip installs it.
install(DIRECTORY ${PROJECT_SOURCE_DIR}/src/python/tenure DESTINATION lib/python3/dist-packages
  COMPONENT python EXCLUDE_FROM_ALL PATTERN __pycache__ EXCLUDE)
