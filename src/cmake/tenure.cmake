# These functions define Tenure's targets:
#
#   tenure_layer(<name> [DEPS ...] [PART <part>])
#       One layer of the library, as target tenure_<name>. The file <name>_sources.inc lists its sources.
#       DEPS are other layers and outside libraries.
#       PART names the installed library that contains the layer: tenure (default), net, http2, grpc, etcd, k8s,
#       sqlite, prometheus, monitoring, testing, replica, all or c. The layer is skipped if its part is not built.
#   tenure_define_parts(<target> <PART>...)
#       Defines the macro TENURE_WITH_<PART> in the target's sources, for each of these parts that is built.
#   tenure_program(<name> [SOURCES ...] [DEPS ...] [INSTALL])
#       An executable, bin/<name> in the build tree, as target <name>_program.
#   tenure_carry_libstdcxx(<target>)
#       The program or shared library runs on a system with an older libstdc++.
#   tenure_parts()
#       Called once, after all layers. Defines the installed libraries and their install rules.
#
# A layer is a static library, so that a test can link only one layer and the layers below it. Layers are not installed:
# the parts are made from the layers' objects.

include(CMakePackageConfigHelpers)

# Each part comes after those that it needs.
set(TENURE_PARTS tenure net http2 grpc etcd k8s sqlite prometheus monitoring replica all testing)

# Sets <result> to whether this configuration builds the part.
function(_tenure_part_built part result)
  set(${result} TRUE PARENT_SCOPE)
  if(part STREQUAL "grpc" AND NOT TENURE_BUILD_GRPC)
    set(${result} FALSE PARENT_SCOPE)
  elseif(part STREQUAL "http2" AND NOT TENURE_BUILD_HTTP2)
    set(${result} FALSE PARENT_SCOPE)
  elseif(part STREQUAL "etcd" AND NOT TENURE_BUILD_ETCD)
    set(${result} FALSE PARENT_SCOPE)
  elseif(part STREQUAL "k8s" AND NOT TENURE_BUILD_K8S)
    set(${result} FALSE PARENT_SCOPE)
  elseif(part STREQUAL "sqlite" AND NOT TENURE_BUILD_SQLITE)
    set(${result} FALSE PARENT_SCOPE)
  elseif(part STREQUAL "prometheus" AND NOT TENURE_BUILD_PROMETHEUS)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

# Warnings and sanitizers, for everything that is compiled here.
add_library(tenure_build_flags INTERFACE)
target_compile_features(tenure_build_flags INTERFACE cxx_std_23)
target_compile_options(tenure_build_flags INTERFACE
  -Wall -Wextra -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual
  # Options are passed with designated initialisers, which leave the other fields at their defaults.
  -Wno-missing-field-initializers
  $<$<BOOL:${TENURE_WARNINGS_AS_ERRORS}>:-Werror>
  $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>)
# Newer versions of gRPC and Abseil deprecate functions that Debian 12's versions require.
if(absl_VERSION VERSION_GREATER 20220623 OR gRPC_VERSION VERSION_GREATER_EQUAL 1.52)
  target_compile_options(tenure_build_flags INTERFACE -Wno-error=deprecated-declarations)
endif()
# Debian 12's Abseil includes <ciso646>, which has nothing but a #warning. The public headers silence that, but a file may
# include Abseil first. So Tenure and its users define that header's include guard, which leaves other #warning lines on.
if(absl_VERSION VERSION_EQUAL 20220623)
  set(tenure_quiet_abseil -D_GLIBCXX_CISO646)
  target_compile_options(tenure_build_flags INTERFACE ${tenure_quiet_abseil})
endif()
if(TENURE_SANITIZE STREQUAL "address")
  target_compile_options(tenure_build_flags INTERFACE
    -fsanitize=address,undefined -fno-sanitize-recover=all
    # In unoptimised tests, these checks double the code. The address sanitizer finds most of their faults too.
    $<$<BOOL:$<TARGET_PROPERTY:TENURE_TEST_CODE>>:-fno-sanitize=alignment,null,object-size,pointer-overflow,vptr>
    # Instrumented code confuses GCC's flow analysis.
    $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  target_link_options(tenure_build_flags INTERFACE -fsanitize=address,undefined)
elseif(TENURE_SANITIZE STREQUAL "thread")
  target_compile_options(tenure_build_flags INTERFACE -fsanitize=thread)
  # The version script hides some functions of the standard library. mold exports them anyway.
  target_link_options(tenure_build_flags INTERFACE -fsanitize=thread
    "LINKER:--version-script=${PROJECT_SOURCE_DIR}/tests/sanitizers.map")
elseif(TENURE_SANITIZE)
  message(FATAL_ERROR "TENURE_SANITIZE is '${TENURE_SANITIZE}'; use address, thread or an empty value")
endif()

# The options of the layers that the training runs. Their profiles lie beside their objects.
set(tenure_profile_options)
if(TENURE_PROFILE AND NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  message(FATAL_ERROR "TENURE_PROFILE needs GCC")
elseif(TENURE_PROFILE STREQUAL "generate")
  set(tenure_profile_options -fprofile-generate -fprofile-update=atomic)
  target_link_options(tenure_build_flags INTERFACE -fprofile-generate)
elseif(TENURE_PROFILE STREQUAL "use")
  # Without partial training, GCC optimises for size what the training has not run. The correction is for threads that
  # were still running when the profile was written. The further inlining makes GCC warn of paths that never run.
  set(tenure_profile_options -fprofile-use -fprofile-partial-training -fprofile-correction -Werror=missing-profile
    -Wno-array-bounds)
elseif(TENURE_PROFILE)
  message(FATAL_ERROR "TENURE_PROFILE is '${TENURE_PROFILE}'; use generate, use or an empty value")
endif()

include(${CMAKE_CURRENT_LIST_DIR}/precompiled.cmake)

function(tenure_define_parts target)
  foreach(part IN LISTS ARGN)
    if(TENURE_BUILD_${part})
      target_compile_definitions(${target} PRIVATE TENURE_WITH_${part}=1)
    endif()
  endforeach()
endfunction()

# For the code of the `tenure` program. It has the library's options, so that tests run the program as it is installed.
function(tenure_program_code target)
  set_target_properties(${target} PROPERTIES CXX_EXTENSIONS OFF)
  target_compile_options(${target} PRIVATE ${TENURE_LIBRARY_OPTIONS} $<$<BOOL:${TENURE_SANITIZE}>:-O0>)
  tenure_use_precompiled(${target})
endfunction()

# Debian's Abseil and gRPC still load the system's libstdc++. The target's copy exports nothing, so each of the two calls only
# its own functions. libgcc stays shared, because an exception that passes both needs one unwinder.
function(tenure_carry_libstdcxx target)
  get_target_property(type ${target} TYPE)
  # A program and Tenure's shared libraries must wait for atomics through the same copy.
  if(NOT TENURE_STATIC_LIBSTDCXX OR TENURE_SANITIZE OR (BUILD_SHARED_LIBS AND type STREQUAL "EXECUTABLE"))
    return()
  endif()
  target_link_options(${target} PRIVATE -static-libstdc++ "LINKER:--exclude-libs,libstdc++.a")
endfunction()

# For code that is not installed, such as tests and tools. It gets TENURE_TEST_OPTIONS.
function(tenure_test_code target)
  set_target_properties(${target} PROPERTIES CXX_EXTENSIONS OFF TENURE_TEST_CODE ON)
  # GoogleTest's macros put __FILE__ into the object. Without the tree's path in it, ccache shares the object between trees.
  target_compile_options(${target} PRIVATE ${TENURE_TEST_OPTIONS} "-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=")
  tenure_use_precompiled(${target})
endfunction()

function(tenure_layer name)
  cmake_parse_arguments(PARSE_ARGV 1 LAYER "" "PART" "DEPS")
  if(LAYER_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "tenure_layer(${name}): unknown arguments '${LAYER_UNPARSED_ARGUMENTS}'")
  endif()
  if(NOT LAYER_PART)
    set(LAYER_PART tenure)
  endif()
  if(NOT LAYER_PART IN_LIST TENURE_PARTS AND NOT LAYER_PART STREQUAL "c")
    message(FATAL_ERROR "tenure_layer(${name}): PART must be c, or one of ${TENURE_PARTS}")
  endif()
  _tenure_part_built(${LAYER_PART} built)
  if(NOT built)
    return()
  endif()

  set(target tenure_${name})
  file(STRINGS ${name}_sources.inc sources REGEX "^#include")
  list(TRANSFORM sources REPLACE [[#include "(.*)"]] [[\1]])
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${name}_sources.inc)
  add_library(${target} STATIC ${sources})
  # A layer is built only when its part or another target needs it.
  set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
  # A layer may have the same name as a part, so the layers' archives have their own directory.
  set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON CXX_EXTENSIONS OFF
    ARCHIVE_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/layers)
  if(BUILD_SHARED_LIBS AND CMAKE_CXX_VISIBILITY_PRESET)
    # exported.map decides which symbols the shared libraries export.
    set_target_properties(${target} PROPERTIES CXX_VISIBILITY_PRESET default VISIBILITY_INLINES_HIDDEN OFF)
  endif()
  target_link_libraries(${target} PRIVATE tenure_build_flags)
  # Otherwise GCC inlines no exported function of position-independent code.
  target_compile_options(${target} PRIVATE -fno-semantic-interposition ${TENURE_LIBRARY_OPTIONS})
  if(LAYER_PART MATCHES "^(tenure|net|http2|grpc|sqlite)$" AND NOT name MATCHES "^(backup|config|engine_backend|groups|transport)$")
    target_compile_options(${target} PRIVATE ${tenure_profile_options})
  endif()
  # These layers mostly wait, and instrumented code compiles twice as fast without optimisation.
  if(TENURE_SANITIZE AND (NOT LAYER_PART MATCHES "^(tenure|testing)$" OR name MATCHES "backup|config|groups|contract"))
    target_compile_options(${target} PRIVATE -O0)
  endif()
  tenure_use_precompiled(${target})
  target_compile_features(${target} PUBLIC cxx_std_23)
  target_include_directories(${target} PUBLIC ${PROJECT_SOURCE_DIR}/include
    ${PROJECT_SOURCE_DIR}/src)
  target_link_libraries(${target} PUBLIC ${LAYER_DEPS})
  set_property(GLOBAL APPEND PROPERTY TENURE_LAYERS_OF_${LAYER_PART} ${target})
endfunction()

# Sets <sources> to the objects of a part's layers and <outside> to the libraries they need from outside.
function(_tenure_collect part sources outside)
  get_property(layers GLOBAL PROPERTY TENURE_LAYERS_OF_${part})
  set(objects)
  set(libraries)
  foreach(layer IN LISTS layers)
    list(APPEND objects $<TARGET_OBJECTS:${layer}>)
    get_target_property(deps ${layer} LINK_LIBRARIES)
    foreach(dep IN LISTS deps)
      if(dep AND NOT dep MATCHES "^tenure" AND NOT dep MATCHES "\\$<")
        list(APPEND libraries ${dep})
      endif()
    endforeach()
  endforeach()
  list(REMOVE_DUPLICATES libraries)
  set(${sources} ${objects} PARENT_SCOPE)
  set(${outside} ${libraries} PARENT_SCOPE)
endfunction()

# Writes and installs the file of a package for pkg-config. Further arguments are options for the compiler.
function(tenure_install_pc TENURE_PC_NAME TENURE_PC_DESCRIPTION requires TENURE_PC_LIBS component)
  list(JOIN ARGN " " TENURE_PC_CFLAGS)
  list(JOIN requires " " TENURE_PC_REQUIRES)
  if(IS_ABSOLUTE "${CMAKE_INSTALL_LIBDIR}")
    set(TENURE_PC_PREFIX ${CMAKE_INSTALL_PREFIX})
  else()
    # The relative path from <libdir>/pkgconfig to the prefix, so that an installed tree can be moved.
    file(RELATIVE_PATH up /p/${CMAKE_INSTALL_LIBDIR}/pkgconfig /p)
    set(TENURE_PC_PREFIX "\${pcfiledir}/${up}")
  endif()
  foreach(directory IN ITEMS LIBDIR INCLUDEDIR)
    # An absolute directory replaces the prefix.
    cmake_path(APPEND TENURE_PC_${directory} [[${prefix}]] "${CMAKE_INSTALL_${directory}}")
  endforeach()
  set(file ${PROJECT_BINARY_DIR}/package/${TENURE_PC_NAME}.pc)
  configure_file(${PROJECT_SOURCE_DIR}/src/cmake/tenure.pc.in ${file} @ONLY)
  install(FILES ${file} DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT ${component})
endfunction()

# Sets <libs> and <requires> for a part and all parts between it and the core. pkgconf 1.8 walks every path to each
# package, and Abseil's files take a second. So a package has one path to the core, and requires no other part.
function(_tenure_flatten_package part libs_result requires_result)
  set(top_down ${TENURE_PARTS})
  list(REMOVE_ITEM top_down tenure)
  list(REVERSE top_down)
  set(needed tenure_part_${part})
  set(libs)
  set(requires)
  foreach(each IN LISTS top_down)
    if(tenure_part_${each} IN_LIST needed)
      get_target_property(below tenure_part_${each} INTERFACE_LINK_LIBRARIES)
      get_property(its_libs GLOBAL PROPERTY tenure_libs_${each})
      get_property(its_requires GLOBAL PROPERTY tenure_requires_${each})
      list(APPEND needed ${below})
      list(APPEND libs ${its_libs})
      list(APPEND requires ${its_requires})
    endif()
  endforeach()
  get_property(of_core GLOBAL PROPERTY tenure_requires_tenure)
  list(REMOVE_ITEM requires ${of_core})
  list(REMOVE_DUPLICATES requires)
  list(JOIN libs " " libs)
  set(${libs_result} "${libs}" PARENT_SCOPE)
  set(${requires_result} ${requires} tenure PARENT_SCOPE)  # its libcrypto must follow libssl
endfunction()

# Defines one installed library. `ON` lists the parts that it depends on.
function(_tenure_part part)
  cmake_parse_arguments(PARSE_ARGV 1 PART "" "DESCRIPTION" "ON")
  _tenure_part_built(${part} built)
  _tenure_collect(${part} sources outside)
  if(NOT built OR (NOT sources AND NOT part STREQUAL "all"))
    return()
  endif()

  set(target tenure_part_${part})
  set(file tenure_${part})
  set(package tenure-${part})
  if(part STREQUAL "tenure")
    set(file tenure)
    set(package tenure)
  endif()
  if(sources)
    set(type STATIC)
    if(BUILD_SHARED_LIBS)
      set(type SHARED)
    endif()
    add_library(${target} ${type} ${sources})
    set_target_properties(${target} PROPERTIES LINKER_LANGUAGE CXX OUTPUT_NAME ${file}
      VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
    if(NOT TENURE_BUILD_ALL_LIBRARIES)
      set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
    endif()
    # A shared Tenure library exports only Tenure's symbols. A shared object that links Tenure statically exports none
    # of them. Otherwise two shared objects with different versions of Tenure would call each other's functions
    # (https://sourceware.org/binutils/docs/ld/Options.html, --exclude-libs and --version-script).
    if(BUILD_SHARED_LIBS)
      target_link_options(${target} PRIVATE
        "LINKER:--version-script=${PROJECT_SOURCE_DIR}/src/cmake/exported.map")
      set_target_properties(${target} PROPERTIES
        LINK_DEPENDS ${PROJECT_SOURCE_DIR}/src/cmake/exported.map)
      # A program does not name tenure::net, and its RUNPATH applies only to the libraries that it names (ld.so(8)).
      if(PART_ON)
        set_property(TARGET ${target} APPEND PROPERTY INSTALL_RPATH $ORIGIN)
      endif()
    else()
      # Not with CMake's prefix LINKER:, which Meson passes on to the compiler as it is.
      target_link_options(${target} INTERFACE "-Wl,--exclude-libs,lib${file}.a")
    endif()
    set(scope PUBLIC)
    set(libs "-L\${libdir} -l${file}")
    if(NOT BUILD_SHARED_LIBS)
      string(APPEND libs " -Wl,--exclude-libs,lib${file}.a")
    endif()
    # `all` must win over `replica` in any order (src/open/grpc_parts.cc). Among shared libraries, the first one wins.
    if(part STREQUAL "all" AND BUILD_SHARED_LIBS)
      set_property(TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES_DIRECT_EXCLUDE tenure_part_replica)
    elseif(part STREQUAL "all")
      target_link_options(${target} INTERFACE -Wl,--undefined=tenure_all_is_linked)
      string(APPEND libs " -Wl,--undefined=tenure_all_is_linked")
    endif()
  else()
    add_library(${target} INTERFACE)
    set(scope INTERFACE)
    set(libs "")
  endif()
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${part})
  target_compile_features(${target} ${scope} cxx_std_20)  # enough for the public headers
  target_include_directories(${target} ${scope}
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  set(options)
  if(part STREQUAL "tenure")
    set(options ${tenure_quiet_abseil})
  endif()
  target_compile_options(${target} INTERFACE ${options})
  add_library(tenure::${part} ALIAS ${target})

  # External libraries that public headers use (Abseil, prometheus-cpp) are linked PUBLIC, the others PRIVATE.
  set(requires)
  foreach(below IN LISTS PART_ON)
    if(TARGET tenure_part_${below})
      target_link_libraries(${target} ${scope} tenure_part_${below})
    endif()
  endforeach()
  foreach(library IN LISTS outside)
    if(library MATCHES "^absl::(.*)$")
      target_link_libraries(${target} ${scope} ${library})
      list(APPEND requires absl_${CMAKE_MATCH_1})
    elseif(library STREQUAL "prometheus-cpp::core")
      target_link_libraries(${target} ${scope} ${library})
      list(APPEND requires prometheus-cpp-core)
    else()
      if(scope STREQUAL "PUBLIC")
        target_link_libraries(${target} PRIVATE ${library})
      else()
        target_link_libraries(${target} INTERFACE ${library})
      endif()
      if(library STREQUAL "protobuf::libprotobuf")
        list(APPEND requires protobuf)
      elseif(library STREQUAL "gRPC::grpc++")
        list(APPEND requires grpc++)
      elseif(library STREQUAL "nghttp2::nghttp2")
        list(APPEND requires libnghttp2)
      elseif(library STREQUAL "Libevent::event")
        list(APPEND requires libevent)
      elseif(library STREQUAL "Threads::Threads")
        string(APPEND libs " -pthread")
      elseif(library STREQUAL CMAKE_DL_LIBS OR library STREQUAL "resolv")
        string(APPEND libs " -l${library}")
      elseif(library STREQUAL "OpenSSL::Crypto")
        list(APPEND requires libcrypto)
      elseif(library STREQUAL "OpenSSL::SSL")
        list(APPEND requires libssl)
      elseif(library STREQUAL "${tenure_sqlite_target}")
        list(APPEND requires sqlite3)
      else()
        message(FATAL_ERROR
          "Part ${part} needs ${library}: say in src/cmake/tenure.cmake how pkg-config and "
          "src/cmake/tenureConfig.cmake.in find it")
      endif()
    endif()
  endforeach()

  if(NOT TENURE_INSTALL)
    return()
  endif()

  # The libraries are static by default, so dependencies go in Requires, and a plain `pkg-config --libs` suffices.
  set_property(GLOBAL PROPERTY tenure_libs_${part} "${libs}")
  set_property(GLOBAL PROPERTY tenure_requires_${part} ${requires})
  if(NOT part STREQUAL "tenure")
    _tenure_flatten_package(${part} libs requires)
  endif()
  # If no target links a library, it is not built, and its files are not installed. With ALL_COMPONENTS, the `if` is
  # copied into the install script unchanged, and encloses the rules below.
  # The `if` must have no generator expression: a multi-config generator would wrap it in an `if` of its own.
  set(needed ${PROJECT_BINARY_DIR}/package/${package}.pc)
  if(sources AND NOT TENURE_BUILD_ALL_LIBRARIES)
    set(needed $<TARGET_FILE:${target}>)
  endif()
  install(CODE "set(tenure_needed [[${needed}]])" ALL_COMPONENTS)
  install(CODE [[if(EXISTS "${tenure_needed}")]] ALL_COMPONENTS)
  tenure_install_pc(${package} "${PART_DESCRIPTION}" "${requires}" "${libs}" development ${options})
  install(TARGETS ${target} EXPORT tenure-${part}
    ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT development
    LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT development)
  install(EXPORT tenure-${part} NAMESPACE tenure:: FILE tenure-${part}-targets.cmake
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/tenure COMPONENT development)
  install(CODE "endif()" ALL_COMPONENTS)
endfunction()

function(tenure_parts)
  _tenure_part(tenure DESCRIPTION "Locks, elections and idempotency; local and replicated in process")
  _tenure_part(net ON tenure DESCRIPTION "What Tenure's network transports share; it has no headers")
  _tenure_part(http2 ON net tenure DESCRIPTION "Tenure's transport and remote backend on nghttp2")
  _tenure_part(grpc ON http2 net tenure DESCRIPTION "Tenure's gRPC transport and remote backend")
  _tenure_part(etcd ON grpc tenure DESCRIPTION "Tenure's backend over etcd")
  _tenure_part(k8s ON tenure DESCRIPTION "Tenure's backend over the Leases of Kubernetes")
  _tenure_part(sqlite ON tenure DESCRIPTION "Tenure's durable storage on SQLite")
  _tenure_part(prometheus ON tenure DESCRIPTION "Tenure's metrics in a registry of prometheus-cpp")
  _tenure_part(monitoring ON prometheus net tenure DESCRIPTION "A replica's HTTP server: probes, metrics and a page")
  _tenure_part(replica ON http2 k8s sqlite tenure DESCRIPTION "StartReplica, Open and StartMember, without gRPC and etcd")
  # Both define the same functions. This puts `all` first where a library of the program asks for `replica`.
  _tenure_part(all ON replica etcd grpc http2 k8s sqlite tenure DESCRIPTION "All parts of Tenure that were built")
  _tenure_part(testing ON tenure DESCRIPTION "A simulated Tenure cluster for tests")

  if(NOT TENURE_INSTALL)
    return()
  endif()

  # The headers of an optional part are installed only if the part is built.
  set(exclude PATTERN c.h EXCLUDE PATTERN cxx17.h EXCLUDE)  # src/c installs these
  list(APPEND exclude PATTERN tenure/impl EXCLUDE)  # they need the sources
  foreach(part IN ITEMS grpc http2 etcd k8s sqlite prometheus monitoring testing)
    if(NOT TARGET tenure_part_${part})
      list(APPEND exclude PATTERN "tenure/${part}" EXCLUDE)
    endif()
  endforeach()
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/include/tenure DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}
    COMPONENT development
    FILES_MATCHING PATTERN "*.h" ${exclude})

  set(TENURE_HTTP2)
  if(TENURE_BUILD_HTTP2)
    set(TENURE_HTTP2 nghttp2)
  endif()
  configure_package_config_file(${PROJECT_SOURCE_DIR}/src/cmake/tenureConfig.cmake.in
    ${PROJECT_BINARY_DIR}/package/tenureConfig.cmake
    INSTALL_DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/tenure
    NO_SET_AND_CHECK_MACRO)
  # A project that asks for an earlier version gets this one: docs/reference/compatibility.md.
  write_basic_package_version_file(${PROJECT_BINARY_DIR}/package/tenureConfigVersion.cmake
    COMPATIBILITY SameMajorVersion)
  install(FILES ${PROJECT_BINARY_DIR}/package/tenureConfig.cmake
    ${PROJECT_BINARY_DIR}/package/tenureConfigVersion.cmake ${PROJECT_SOURCE_DIR}/src/cmake/nghttp2.cmake
    ${PROJECT_SOURCE_DIR}/src/cmake/libevent.cmake ${PROJECT_SOURCE_DIR}/src/cmake/least_compiler.cmake
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/tenure COMPONENT development)
endfunction()

# Adds an executable with the common flags, include directories and sanitizer options.
function(_tenure_executable target)
  cmake_parse_arguments(PARSE_ARGV 1 EXE "TEST" "" "SOURCES;DEPS")
  add_executable(${target} ${EXE_SOURCES})
  set_target_properties(${target} PROPERTIES CXX_EXTENSIONS OFF
    RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR}/include
    ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR})
  target_link_libraries(${target} PRIVATE tenure_build_flags ${EXE_DEPS})
  if(EXE_TEST)
    tenure_test_code(${target})
  endif()
  tenure_define_parts(${target} GRPC HTTP2)
  if(TENURE_SANITIZE AND EXISTS ${PROJECT_SOURCE_DIR}/tests/sanitizers.cc)
    target_sources(${target} PRIVATE ${PROJECT_SOURCE_DIR}/tests/sanitizers.cc)
  endif()
endfunction()

function(tenure_program name)
  cmake_parse_arguments(PARSE_ARGV 1 PROGRAM "INSTALL" "" "SOURCES;DEPS")
  set(target ${name}_program)
  _tenure_executable(${target} SOURCES ${PROGRAM_SOURCES} DEPS ${PROGRAM_DEPS})
  set_target_properties(${target} PROPERTIES OUTPUT_NAME ${name})
  if(PROGRAM_INSTALL AND TENURE_INSTALL)
    install(TARGETS ${target} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT program)
  endif()
endfunction()
