"""Builds and runs a program that uses the package, as `conan create` does at its end."""

import os

from conan import ConanFile
from conan.tools.build import can_run
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain, cmake_layout


class TenureTest(ConanFile):
    settings = "os", "arch", "compiler", "build_type"

    def requirements(self):
        self.requires(self.tested_reference_str, run=True)

    def layout(self):
        cmake_layout(self)

    def generate(self):
        options = self.dependencies["tenure"].options
        parts = [part for part in ("grpc", "http2", "etcd", "sqlite") if options.get_safe(f"with_{part}")]
        CMakeDeps(self).generate()
        toolchain = CMakeToolchain(self)
        toolchain.user_presets_path = False
        toolchain.cache_variables["OPTIONAL_PARTS"] = ";".join(parts)
        toolchain.generate()

    def build(self):
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def test(self):
        if not can_run(self):
            return
        self.run(os.path.join(self.cpp.build.bindir, "take_lock"), env="conanrun")
        tenure = self.dependencies["tenure"]
        if tenure.options.with_program:
            self.run(f'"{os.path.join(tenure.package_folder, "bin", "tenure")}" --version', env="conanrun")
