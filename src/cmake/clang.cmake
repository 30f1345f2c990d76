# The toolchain file for sanitizers, fuzzers and linters: Clang 22 with the standard library of `g++`.
# Debian's Clang would otherwise take that of Debian's own GCC.
set(CMAKE_CXX_COMPILER clang++-22)
execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE tenure_libgcc COMMAND_ERROR_IS_FATAL ANY)
cmake_path(GET tenure_libgcc PARENT_PATH tenure_gcc_directory)
cmake_path(NORMAL_PATH tenure_gcc_directory)
set(CMAKE_CXX_FLAGS_INIT --gcc-install-dir=${tenure_gcc_directory})
