# SPDX-License-Identifier: BSL-1.0
#
# Looks for the libraries that package managers install in different forms. Read by the build and by the installed
# package. The first two macros leave a target's name in coterie_<library>, or nothing.

# Only its CMake package and its pkg-config file have the flags without which its header and its library do not fit
# together. If neither is found, coterie_httplib_reason says more.
macro(coterie_find_httplib)
    set(coterie_httplib)
    find_package(httplib CONFIG QUIET)
    find_package(PkgConfig QUIET)
    if(TARGET httplib::httplib)
        set(coterie_httplib httplib::httplib)
    elseif(PKG_CONFIG_FOUND)
        pkg_check_modules(httplib QUIET IMPORTED_TARGET GLOBAL cpp-httplib openssl)
        if(TARGET PkgConfig::httplib)
            set(coterie_httplib PkgConfig::httplib)
        endif()
    endif()
    if(httplib_DIR)
        set(coterie_httplib_reason ": its package in ${httplib_DIR} did not load. ${httplib_NOT_FOUND_MESSAGE}")
    else()
        set(coterie_httplib_reason ": neither the CMake package httplib, nor cpp-httplib and openssl by pkg-config")
    endif()
endmacro()

# ZooKeeper's C client has a CMake package only in vcpkg, which has renamed it once.
macro(coterie_find_zookeeper)
    set(coterie_zookeeper)
    find_package(unofficial-zookeeper CONFIG QUIET)
    find_package(zookeeper CONFIG QUIET)
    if(TARGET unofficial::zookeeper::zookeeper)
        set(coterie_zookeeper unofficial::zookeeper::zookeeper)
    elseif(TARGET zookeeper::zookeeper)
        set(coterie_zookeeper zookeeper::zookeeper)
    else()
        find_library(ZOOKEEPER_LIBRARY zookeeper_mt)
        set(coterie_zookeeper ${ZOOKEEPER_LIBRARY})
    endif()
    find_path(ZOOKEEPER_INCLUDE_DIR zookeeper/zookeeper.h)
endmacro()

# The macros below leave only the library's own targets. Each keeps a target that the consumer has already.

macro(coterie_find_abseil)
    if(NOT TARGET absl::statusor)
        find_package(absl CONFIG QUIET)
    endif()
endmacro()

# protobuf's own package comes first, since it stops with an error if FindProtobuf has defined some of its targets.
macro(coterie_find_protobuf)
    if(NOT TARGET protobuf::libprotobuf)
        find_package(Protobuf CONFIG QUIET)
    endif()
    if(NOT TARGET protobuf::libprotobuf)
        find_package(Protobuf MODULE QUIET)
    endif()
endmacro()

# Debian's package of gRPC stops with an error if the plugins for protoc are not installed. pkg-config is no way out:
# pkgconf 1.8 is too slow on the dependencies of a current gRPC.
macro(coterie_find_grpc)
    if(NOT TARGET gRPC::grpc++ AND NOT TARGET grpc++)
        coterie_find_protobuf()
        find_program(COTERIE_GRPC_PLUGIN grpc_cpp_plugin HINTS ${gRPC_ROOT} PATH_SUFFIXES bin)
        mark_as_advanced(COTERIE_GRPC_PLUGIN)
        if(TARGET protobuf::libprotobuf AND (COTERIE_GRPC_PLUGIN OR gRPC_DIR))
            find_package(gRPC CONFIG QUIET)
        endif()
    endif()
    set(coterie_grpc_reason ": it needs gRPC, protobuf and the program grpc_cpp_plugin")
endmacro()

macro(coterie_find_pqxx)
    if(NOT TARGET libpqxx::pqxx)
        find_package(libpqxx CONFIG QUIET)
    endif()
    find_package(PkgConfig QUIET)
    if(NOT TARGET libpqxx::pqxx AND PKG_CONFIG_FOUND)
        pkg_check_modules(coterie_pqxx QUIET IMPORTED_TARGET GLOBAL libpqxx)
    endif()
endmacro()

# coterie_find_on_request(<list of components>): these packages are large and can clash with a consumer's own copies, so
# they are looked for only if the list names them.
macro(coterie_find_on_request components)
    foreach(coterie_library IN ITEMS abseil protobuf grpc pqxx)
        if(coterie_library IN_LIST ${components})
            cmake_language(CALL coterie_find_${coterie_library})
        endif()
    endforeach()
endmacro()
