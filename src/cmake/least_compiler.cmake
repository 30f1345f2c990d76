# Sets `tenure_compiler_problem` to a message if the project's C++ compiler is too old for Tenure, and otherwise to nothing.
# Tenure's own build and its installed package both use this file. tenure/internal/toolchain.h has the same rule.
set(tenure_compiler_problem "")
block(PROPAGATE tenure_compiler_problem)
  set(found "${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}")
  set(is_new FALSE)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 16)
    set(is_new TRUE)
  elseif(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 22)
    set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
    try_compile(is_new SOURCE_FROM_CONTENT library.cc "#include <version>\nstatic_assert(_GLIBCXX_RELEASE >= 16);\n" NO_CACHE)
    string(APPEND found ", with another standard library")
  endif()
  if(NOT is_new)
    string(CONCAT tenure_compiler_problem
      "Tenure needs GCC 16, or Clang 22 with the standard library of GCC 16 (--gcc-install-dir), but ${found}. "
      "Set CXX to such a compiler, and use a new build directory.")
  endif()
endblock()
