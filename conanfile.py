# SPDX-License-Identifier: BSL-1.0
import os
import re

from conan import ConanFile
from conan.tools.build import check_min_cppstd
from conan.tools.files import copy, load
from conan.tools.layout import basic_layout


class Coterie(ConanFile):
    name = "coterie"
    description = "The primitives that distributed services are built from, as C++20 headers"
    license = "BSL-1.0"
    package_type = "header-library"
    settings = "os", "arch", "compiler", "build_type"
    options = {"with_asio": [True, False], "with_etcd": [True, False], "with_fmt": [True, False],
               "with_sodium": [True, False], "with_sqlite": [True, False], "with_xxhash": [True, False],
               "with_tls": [True, False], "with_zookeeper": [True, False], "with_abseil": [True, False],
               "with_grpc": [True, False], "with_httplib": [True, False], "with_pqxx": [True, False],
               "with_protobuf": [True, False]}
    default_options = dict.fromkeys(options, False)
    exports = "include/coterie/version.hpp"
    exports_sources = "include/*", "cmake/compiled.cpp", "cmake/coterie-compiled.cmake", "LICENSE"
    no_copy_source = True

    def set_version(self):
        text = load(self, os.path.join(self.recipe_folder, "include", "coterie", "version.hpp"))
        self.version = ".".join(re.findall(r"define COTERIE_VERSION_\w+ (\d+)", text))

    def layout(self):
        basic_layout(self)

    def requirements(self):
        if self.options.with_asio:
            self.requires("asio/[>=1.22 <1.37]")
        if self.options.with_etcd:
            self.requires("cpp-httplib/[>=0.11.4 <0.54]", options={"with_openssl": True})
            self.requires("nlohmann_json/[>=3.11 <4]")
        elif self.options.with_httplib:
            self.requires("cpp-httplib/[>=0.11.4 <0.54]")
        if self.options.with_fmt:
            self.requires("fmt/[>=9.1 <13]")
        if self.options.with_sodium:
            self.requires("libsodium/[>=1.0.18 <2]")
        if self.options.with_sqlite:
            self.requires("sqlite3/[>=3.33 <4]")
        if self.options.with_tls:
            self.requires("openssl/[>=3 <4]")
        if self.options.with_xxhash:
            self.requires("xxhash/[>=0.8 <1]")
        if self.options.with_zookeeper:
            self.requires("zookeeper-client-c/[>=3.8 <4]")
        # Each of these three restricts the versions of the next, so it comes before them.
        if self.options.with_grpc:
            self.requires("grpc/[>=1.51 <2]")
        if self.options.with_protobuf:
            self.requires("protobuf/[>=3.21 <8]")
        if self.options.with_abseil:
            self.requires("abseil/[>=20220623]")
        if self.options.with_pqxx:
            self.requires("libpqxx/[>=6.4 <9]")

    def validate(self):
        check_min_cppstd(self, 20)

    def package(self):
        copy(self, "LICENSE", self.source_folder, os.path.join(self.package_folder, "licenses"))
        copy(self, "*.hpp", os.path.join(self.source_folder, "include"),
             os.path.join(self.package_folder, "include"))
        copy(self, "cmake/*", self.source_folder, self.package_folder)

    def package_id(self):
        self.info.clear()

    def package_info(self):
        self.cpp_info.bindirs = []
        self.cpp_info.libdirs = []
        self.cpp_info.set_property("cmake_file_name", "coterie")
        # This defines coterie::compiled and coterie::compiled_cxx23, which the consumer's build compiles.
        self.cpp_info.set_property("cmake_build_modules", ["cmake/coterie-compiled.cmake"])
        self.cpp_info.components["headers"].set_property("cmake_target_name", "coterie::coterie")
        if self.options.with_asio:
            self.cpp_info.components["asio"].set_property("cmake_target_name", "coterie::asio")
            self.cpp_info.components["asio"].requires = ["headers", "asio::asio"]
        if self.options.with_etcd:
            self.cpp_info.components["etcd"].set_property("cmake_target_name", "coterie::etcd")
            self.cpp_info.components["etcd"].requires = ["headers", "cpp-httplib::cpp-httplib",
                                                         "nlohmann_json::nlohmann_json"]
        if self.options.with_fmt:
            self.cpp_info.components["fmt"].set_property("cmake_target_name", "coterie::fmt")
            self.cpp_info.components["fmt"].requires = ["headers", "fmt::fmt"]
        if self.options.with_sodium:
            self.cpp_info.components["sodium"].set_property("cmake_target_name", "coterie::sodium")
            self.cpp_info.components["sodium"].requires = ["headers", "libsodium::libsodium"]
        if self.options.with_sqlite:
            self.cpp_info.components["sqlite"].set_property("cmake_target_name", "coterie::sqlite")
            self.cpp_info.components["sqlite"].requires = ["headers", "sqlite3::sqlite3"]
        if self.options.with_tls:
            self.cpp_info.components["tls"].set_property("cmake_target_name", "coterie::tls")
            self.cpp_info.components["tls"].requires = ["headers", "openssl::ssl"]
        if self.options.with_xxhash:
            self.cpp_info.components["xxhash"].set_property("cmake_target_name", "coterie::xxhash")
            self.cpp_info.components["xxhash"].requires = ["headers", "xxhash::xxhash"]
        if self.options.with_zookeeper:
            self.cpp_info.components["zookeeper"].set_property("cmake_target_name", "coterie::zookeeper")
            self.cpp_info.components["zookeeper"].requires = ["headers", "zookeeper-client-c::zookeeper-client-c"]
            self.cpp_info.components["zookeeper"].defines = ["THREADED"]
        libraries = {"abseil": "abseil::abseil", "grpc": "grpc::grpc++", "httplib": "cpp-httplib::cpp-httplib",
                     "pqxx": "libpqxx::libpqxx", "protobuf": "protobuf::libprotobuf"}
        for name, library in libraries.items():
            if self.options.get_safe(f"with_{name}"):
                self.cpp_info.components[name].set_property("cmake_target_name", f"coterie::{name}")
                self.cpp_info.components[name].requires = ["headers", library]
