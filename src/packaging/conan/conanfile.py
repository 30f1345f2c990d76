"""The Conan 2 recipe of Tenure. It packages the source tree that it is in: see docs/start/installing.md."""

import os
import re

from conan import ConanFile
from conan.errors import ConanInvalidConfiguration
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain, cmake_layout
from conan.tools.files import copy, load, rmdir
from conan.tools.scm import Version

required_conan_version = ">=2.1"


class TenureRecipe(ConanFile):
    name = "tenure"
    description = "Lease-based locks, leader election and idempotency, agreed by Raft"
    license = "Apache-2.0"
    topics = ("distributed-locks", "leader-election", "idempotency", "raft")
    package_type = "library"
    settings = "os", "arch", "compiler", "build_type"
    # There is no option fPIC, because the libraries are always position-independent.
    options = {
        "shared": [True, False],
        "with_grpc": [True, False],
        "with_http2": [True, False],
        "with_etcd": [True, False],
        "with_sqlite": [True, False],
        "with_prometheus": [True, False],
        "with_program": [True, False],
    }
    default_options = {
        "shared": False,
        "with_grpc": True,
        "with_http2": True,
        "with_etcd": True,
        "with_sqlite": True,
        "with_prometheus": False,
        "with_program": False,
    }

    @property
    def _tree(self):
        return os.path.normpath(os.path.join(self.recipe_folder, "..", "..", ".."))

    def set_version(self):
        header = load(self, os.path.join(self._tree, "include", "tenure", "version.h"))
        self.version = ".".join(re.findall(r"#define TENURE_VERSION_(?:MAJOR|MINOR|PATCH) (\d+)", header))

    def export_sources(self):
        for name in ("CMakeLists.txt", "LICENSE"):
            copy(self, name, self._tree, self.export_sources_folder)
        for folder in ("include", "src"):
            copy(self, "*", os.path.join(self._tree, folder), os.path.join(self.export_sources_folder, folder),
                 excludes="packaging/conan/*")

    def configure(self):
        if not self.options.with_grpc:
            self.options.rm_safe("with_etcd")

    def layout(self):
        cmake_layout(self)

    def requirements(self):
        # Tenure's CMake package looks for each of these, so a consumer must see them all.
        def public(reference):
            self.requires(reference, transitive_headers=True, transitive_libs=True)

        # gRPC comes first, so that it chooses the versions of protobuf and Abseil.
        if self.options.with_grpc:
            public("grpc/[>=1.51 <2]")
            public("protobuf/[>=3.21]")
        public("abseil/[>=20220623]")
        public("openssl/[>=3 <5]")
        if self.options.with_http2:
            public("libnghttp2/[>=1.52 <2]")
        if self.options.with_sqlite:
            public("sqlite3/[>=3.40 <4]")
        if self.options.with_prometheus:
            public("prometheus-cpp/[>=1.0.1 <2]")
        if self.options.with_program:
            self.requires("cli11/[>=2.1 <3]", visible=False)
            self.requires("nlohmann_json/[>=3.11 <4]", visible=False)

    def build_requirements(self):
        self.tool_requires("cmake/[>=4.4]")

    def validate(self):
        if self.settings.os != "Linux":
            raise ConanInvalidConfiguration("Tenure runs only on Linux")
        least = {"gcc": 16, "clang": 22}.get(str(self.settings.compiler))
        if least is None or Version(self.settings.compiler.version) < least:
            raise ConanInvalidConfiguration("Tenure needs GCC 16, or Clang 22 with the standard library of GCC 16")
        check_min_cppstd(self, 20)  # for the public headers; CMake compiles the sources as C++23
        if self.options.with_program and not self.options.with_grpc:
            raise ConanInvalidConfiguration("with_program=True needs with_grpc=True")

    def generate(self):
        CMakeDeps(self).generate()
        toolchain = CMakeToolchain(self)
        toolchain.cache_variables.update({
            "TENURE_BUILD_GRPC": bool(self.options.with_grpc),
            "TENURE_BUILD_HTTP2": bool(self.options.with_http2),
            "TENURE_BUILD_ETCD": bool(self.options.get_safe("with_etcd")),
            "TENURE_BUILD_SQLITE": bool(self.options.with_sqlite),
            "TENURE_BUILD_PROMETHEUS": bool(self.options.with_prometheus),
            "TENURE_BUILD_PROGRAM": bool(self.options.with_program),
            "TENURE_BUILD_C": False,
            "TENURE_BUILD_K8S": False,
            "TENURE_BUILD_TESTS": False,
            "TENURE_BUILD_BENCH": False,
            "TENURE_BUILD_EXAMPLES": False,
        })
        toolchain.generate()

    def build(self):
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self):
        copy(self, "LICENSE", self.source_folder, os.path.join(self.package_folder, "licenses"))
        CMake(self).install()
        rmdir(self, os.path.join(self.package_folder, "lib", "pkgconfig"))

    def package_info(self):
        # CMake projects get Tenure's own package configuration. One that CMakeDeps generates would not link the
        # libraries of a profile's [platform_requires].
        # https://docs.conan.io/2/examples/tools/cmake/cmake_toolchain/use_package_config_cmake.html
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.set_property("pkg_config_name", "tenure-all")

        # The components serve the other generators. They are the parts of tenure_parts() in src/cmake/tenure.cmake.
        grpc, http2, sqlite = self.options.with_grpc, self.options.with_http2, self.options.with_sqlite
        parts = {"tenure": ["abseil::abseil", "openssl::crypto"]}
        if grpc or http2:
            parts["net"] = ["tenure", "openssl::ssl"]
        if http2:
            parts["http2"] = ["net", "libnghttp2::libnghttp2"]
        if grpc:
            parts["grpc"] = ["http2" if http2 else "net", "grpc::grpc++", "protobuf::libprotobuf"]
        if self.options.get_safe("with_etcd"):
            parts["etcd"] = ["grpc"]
        if sqlite:
            parts["sqlite"] = ["tenure", "sqlite3::sqlite3"]
        parts["replica"] = [part for part in ("tenure", "http2", "sqlite") if part in parts]
        parts["all"] = list(parts)
        if self.options.with_prometheus:
            parts["prometheus"] = ["tenure", "prometheus-cpp::prometheus-cpp"]
        parts["testing"] = ["tenure"]
        for part, requires in parts.items():
            library = "tenure" if part == "tenure" else f"tenure_{part}"
            component = self.cpp_info.components[part]
            component.libs = [library]
            component.requires = requires
            component.set_property("cmake_target_name", f"tenure::{part}")
            component.set_property("pkg_config_name", library.replace("_", "-"))
        core = self.cpp_info.components["tenure"]
        core.system_libs = ["m", "pthread", "resolv"]
        core.builddirs = [os.path.join("lib", "cmake", "tenure")]
