# SPDX-License-Identifier: BSL-1.0
cmake_minimum_required(VERSION 3.25)

# include/coterie/version.hpp is the one place that states the version.
file(STRINGS include/coterie/version.hpp version_lines REGEX "define COTERIE_VERSION_(MAJOR|MINOR|PATCH) ")
string(REGEX MATCHALL "[0-9]+" version_parts "${version_lines}")
list(JOIN version_parts "." version)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS include/coterie/version.hpp)

project(
    coterie
    VERSION ${version}
    DESCRIPTION "The primitives that distributed services are built from, as C++20 headers"
    LANGUAGES CXX
)

# The headers need no library, so by default a missing one must not stop their installation.
set(by_default OFF)
if(PROJECT_IS_TOP_LEVEL)
    set(by_default AUTO)
endif()
set(choices "ON, OFF, or AUTO for wherever their libraries are found")
set(COTERIE_BUILD_TESTS ${by_default} CACHE STRING "Build the tests: ${choices}")
set(COTERIE_BUILD_EXAMPLES ${by_default} CACHE STRING "Build the example programs: ${choices}")
set(COTERIE_BUILD_BENCHMARKS ${by_default} CACHE STRING "Build the benchmarks: ${choices}")
option(COTERIE_ONLY_CONCURRENT_TESTS "Of the tests, build only the files with [concurrent] tests" OFF)
option(COTERIE_BUILD_CHECKS "Add the checks of headers, consumers, snippets and format to ctest" OFF)
option(COTERIE_BUILD_FUZZERS "Build the fuzzers (clang only)" OFF)
option(COTERIE_PLATFORM_TESTS "Of the tests, build only those for another platform" OFF)
option(COTERIE_TEST_AS_CXX20 "Compile the tests and the quickstart programs as C++20" OFF)
option(COTERIE_INSTALL "Add the headers, the CMake package and the tools to cmake --install" ON)
option(COTERIE_FETCH_DEPS "Fetch the dependencies that are not installed" OFF)

# The library: headers, and nothing that a consumer would inherit but the include path and C++20.
add_library(coterie INTERFACE)
add_library(coterie::coterie ALIAS coterie)
file(GLOB_RECURSE headers CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR}/include include/coterie/*.hpp)
list(TRANSFORM headers PREPEND include/ OUTPUT_VARIABLE header_paths)
target_sources(coterie INTERFACE FILE_SET HEADERS BASE_DIRS include FILES ${header_paths})
target_compile_features(coterie INTERFACE cxx_std_20)

include(cmake/dependencies.cmake)
include(cmake/missing.cmake)
include(cmake/parts.cmake)

if(COTERIE_BUILD_TESTS OR COTERIE_BUILD_EXAMPLES OR COTERIE_BUILD_BENCHMARKS OR COTERIE_BUILD_CHECKS
   OR COTERIE_BUILD_FUZZERS OR COTERIE_PLATFORM_TESTS)
    include(cmake/project.cmake)
    include(cmake/protos.cmake)
    enable_testing()
    if(COTERIE_BUILD_EXAMPLES)
        add_subdirectory(examples)
    endif()
    if(COTERIE_BUILD_TESTS OR COTERIE_PLATFORM_TESTS)
        add_subdirectory(tests)
    endif()
    if(COTERIE_BUILD_BENCHMARKS)
        add_subdirectory(benchmarks)
    endif()
    if(COTERIE_BUILD_FUZZERS)
        add_subdirectory(tests/fuzz)
    endif()
    if(COTERIE_BUILD_CHECKS)
        include(cmake/checks.cmake)
    endif()
endif()

# It comes after project.cmake, so that in the project's own builds it has the same options as the tests.
include(cmake/coterie-compiled.cmake)
if(TARGET coterie_warnings)
    target_link_libraries(coterie_compiled PRIVATE coterie_warnings)
endif()

if(COTERIE_INSTALL)
    include(cmake/install.cmake)
endif()
