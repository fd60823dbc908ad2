# SPDX-License-Identifier: BSL-1.0
#
# The packages that the library and its programs use. The library itself needs none of them:
# the targets of coterie-components.cmake are for programs that include a header which ties to another library.

include(FetchContent)
include(${CMAKE_CURRENT_LIST_DIR}/coterie-find.cmake)

# coterie_find_or_fetch(<name> <GitHub repository> <tag> [<arguments of FetchContent_Declare>...])
# Finds a package, or fetches it with COTERIE_FETCH_DEPS. parts.cmake decides what a missing one means.
macro(coterie_find_or_fetch name repository tag)
    if(COTERIE_FETCH_DEPS)
        FetchContent_Declare(
            ${name} ${ARGN}
            GIT_REPOSITORY https://github.com/${repository}.git
            GIT_TAG ${tag}
            GIT_SHALLOW TRUE
            SYSTEM
            FIND_PACKAGE_ARGS QUIET
        )
        FetchContent_MakeAvailable(${name})
    else()
        find_package(${name} QUIET)
    endif()
endmacro()

set(programs FALSE)
if(NOT CMAKE_CROSSCOMPILING
   AND (COTERIE_BUILD_TESTS OR COTERIE_BUILD_EXAMPLES OR COTERIE_BUILD_BENCHMARKS OR COTERIE_BUILD_CHECKS))
    set(programs TRUE)
endif()

if(NOT TARGET fmt::fmt)
    if(programs)
        coterie_find_or_fetch(fmt fmtlib/fmt 11.0.2)
    elseif(NOT CMAKE_CROSSCOMPILING)
        find_package(fmt QUIET)
    endif()
endif()

# xxHash is used as a header alone, and many packages of it come without a CMake configuration.
find_path(XXHASH_INCLUDE_DIR xxhash.h)
if(NOT XXHASH_INCLUDE_DIR AND COTERIE_FETCH_DEPS)
    FetchContent_Declare(
        xxhash
        GIT_REPOSITORY https://github.com/Cyan4973/xxHash.git
        GIT_TAG v0.8.2
        GIT_SHALLOW TRUE
        SOURCE_SUBDIR nothing-to-build
    )
    FetchContent_MakeAvailable(xxhash)
    set(XXHASH_INCLUDE_DIR ${xxhash_SOURCE_DIR})
endif()

if(XXHASH_INCLUDE_DIR AND CMAKE_CROSSCOMPILING)
    # Its folder may hold the host's own headers as well: take the one file.
    file(COPY ${XXHASH_INCLUDE_DIR}/xxhash.h DESTINATION ${PROJECT_BINARY_DIR}/generated/xxhash)
    set(XXHASH_INCLUDE_DIR ${PROJECT_BINARY_DIR}/generated/xxhash)
endif()

# What needs these is left out where they are not installed.
if(NOT CMAKE_CROSSCOMPILING)
    find_package(PkgConfig QUIET)
    if(PKG_CONFIG_FOUND)
        pkg_check_modules(libsodium QUIET IMPORTED_TARGET GLOBAL libsodium)
        pkg_check_modules(sqlite3 QUIET IMPORTED_TARGET GLOBAL sqlite3)
        pkg_check_modules(coterie_openssl QUIET IMPORTED_TARGET GLOBAL openssl>=3)
    endif()
    coterie_find_httplib()
    coterie_find_zookeeper()
endif()

# Asio and Boost.Asio are headers alone, and what needs one is left out where it is not installed.
if(NOT CMAKE_CROSSCOMPILING)
    find_path(ASIO_INCLUDE_DIR asio/io_context.hpp)
    find_path(COTERIE_BOOST_ASIO_DIR boost/asio/io_context.hpp)
endif()

if(NOT TARGET nlohmann_json::nlohmann_json AND NOT CMAKE_CROSSCOMPILING)
    if(COTERIE_BUILD_EXAMPLES OR COTERIE_BUILD_TESTS OR COTERIE_BUILD_CHECKS OR COTERIE_BUILD_FUZZERS)
        coterie_find_or_fetch(nlohmann_json nlohmann/json v3.11.3)
    else()
        find_package(nlohmann_json QUIET)
    endif()
endif()

# A consumer names components in COTERIE_COMPONENTS, as it would in find_package.
set(requested ${COTERIE_COMPONENTS})
if(programs)
    list(APPEND requested abseil pqxx protobuf)
    # gRPC's package stops CMake if a library that it links is missing, and so would stop the installation of the headers.
    coterie_find_abseil()
    find_package(ZLIB QUIET)  # The tests use it too.
    if(PKG_CONFIG_FOUND)
        find_package(OpenSSL QUIET)
    endif()
    if(TARGET absl::statusor AND TARGET ZLIB::ZLIB AND TARGET OpenSSL::SSL)
        list(APPEND requested grpc)
    endif()
endif()
coterie_find_on_request(requested)

include(${CMAKE_CURRENT_LIST_DIR}/coterie-components.cmake)

foreach(component IN LISTS COTERIE_COMPONENTS)
    if(NOT TARGET coterie::${component})
        message(FATAL_ERROR "${component} of COTERIE_COMPONENTS is no component, or its library was not found"
                            "${coterie_${component}_reason}"
        )
    endif()
endforeach()

if(COTERIE_BUILD_EXAMPLES)
    coterie_find_or_fetch(CLI11 CLIUtils/CLI11 v2.4.2)
endif()

if(COTERIE_BUILD_TESTS)
    coterie_find_or_fetch(Catch2 catchorg/Catch2 v3.7.1)
    find_package(GTest QUIET)
    find_package(rapidcheck QUIET)
    if(PKG_CONFIG_FOUND)
        pkg_check_modules(libmemcached QUIET IMPORTED_TARGET GLOBAL libmemcached)
    endif()
endif()

if(COTERIE_BUILD_BENCHMARKS)
    find_package(benchmark QUIET)
endif()

if(COTERIE_BUILD_TESTS OR COTERIE_BUILD_BENCHMARKS OR COTERIE_BUILD_CHECKS OR COTERIE_BUILD_FUZZERS)
    find_package(Python3 QUIET COMPONENTS Interpreter)
endif()
