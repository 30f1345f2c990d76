# Lets Debian 12's libraries and the installed CMake satisfy the recipe's requirements, so that Conan needs no remote.
# tests/setup.sh installs those libraries. Use it after a profile that names the compiler.
[settings]
compiler.cppstd=20

[platform_requires]
abseil/20220623.1
cli11/2.1.2
grpc/1.51.1
libnghttp2/1.52.0
nlohmann_json/3.11.2
openssl/3.0
prometheus-cpp/1.0.1
protobuf/3.21.12
sqlite3/3.40.1

[platform_tool_requires]
cmake/4.4

[conf]
# Otherwise CMake prefers an OpenSSL beside any directory in PATH, such as that of a conda environment with Conan.
tools.cmake.cmaketoolchain:find_package_prefer_config=False
