# SPDX-License-Identifier: BSL-1.0
#
# What `./dev check platforms` builds for another processor or system: every header, and the tests of what must be the
# same everywhere. They are files of the ordinary tests, which link no library, so the host's headers are all they need.

# Their folder also holds the host's C library, so each gets a link in a folder of its own.
set(foreign ${PROJECT_BINARY_DIR}/generated/foreign)
file(MAKE_DIRECTORY ${foreign})
foreach(header IN ITEMS asio/io_context.hpp asio.hpp catch2/catch.hpp fmt/format.h httplib.h nlohmann/json.hpp sodium.h
                        sodium/core.h sqlite3.h xxhash.h zookeeper/zookeeper.h
)
    unset(folder)
    find_path(folder ${header} PATHS /usr/local/include /usr/include NO_CACHE)
    if(NOT folder)
        message(FATAL_ERROR "${header} was not found. `./dev check platforms` installs what these tests need")
    endif()
    string(REGEX REPLACE "/.*" "" name ${header})
    file(CREATE_LINK ${folder}/${name} ${foreign}/${name} SYMBOLIC)
endforeach()
include_directories(SYSTEM ${foreign})
include_directories(${CMAKE_CURRENT_SOURCE_DIR})
add_compile_definitions(ASIO_STANDALONE THREADED CATCH_CONFIG_FAST_COMPILE)
find_package(Threads REQUIRED)
link_libraries(coterie::coterie coterie_warnings Threads::Threads)

# Every header, after the one of the system that defines the most macros. OpenSSL's headers are made for one platform.
list(FILTER headers EXCLUDE REGEX "^coterie/adapt/(tls\\.hpp|detail/tls/)")
# These adapters have no code for a platform, and their libraries are installed only for the host.
list(FILTER headers EXCLUDE REGEX "^coterie/adapt/(abseil|grpc|pqxx|protobuf)\\.hpp")
if(WIN32)
    list(FILTER headers EXCLUDE REGEX "^coterie/adapt/")
    list(PREPEND headers windows.h)
endif()
list(TRANSFORM headers REPLACE "(.+)" "#include <\\1>\n")
list(JOIN headers "" includes)
file(CONFIGURE OUTPUT every_header.cpp CONTENT "${includes}")
add_library(every_header OBJECT ${CMAKE_CURRENT_BINARY_DIR}/every_header.cpp)

add_library(support OBJECT support/main.cpp support/data.cpp support/json.cpp support/skip.cpp)
set_source_files_properties(
    support/data.cpp PROPERTIES COMPILE_DEFINITIONS COTERIE_TEST_DATA_DIR="${CMAKE_CURRENT_SOURCE_DIR}/data"
)

# A platform that we cannot link for builds <name>_objects.
function(coterie_add_platform_tests name)
    coterie_units(units ${name} NAMESPACES SOURCES ${ARGN})
    add_library(${name}_objects OBJECT ${units})
    add_executable(${name} $<TARGET_OBJECTS:${name}_objects>)
    target_link_libraries(${name} PRIVATE support)
    coterie_add_test(${name} platform ${name})
endfunction()

set(runs platforms/seeded_runs_test.cpp platforms/tokens_test.cpp same_results/same_results_test.cpp)
if(UNIX)
    list(APPEND runs platforms/forked_ids_test.cpp)
    coterie_add_platform_tests(stores compat/library_stores_test.cpp compat/marks_test.cpp)
    coterie_add_platform_tests(
        adapters adapt/asio_host_suite_test.cpp adapt/asio_host_test.cpp adapt/broken_pipe_test.cpp
        adapt/file_mark_test.cpp adapt/posix_files_test.cpp support/allocations.cpp
    )
endif()
coterie_add_platform_tests(runs ${runs})
coterie_add_platform_tests(
    bytes compat/library_codecs_test.cpp id/uuid_v5_test.cpp id/vectors_test.cpp placement/ketama_test.cpp
    placement/redis_slot_test.cpp compat/own_keys_test.cpp
)
coterie_add_platform_tests(values compat/values_test.cpp crdt/any_state.cpp crdt/golden_test.cpp)
