# SPDX-License-Identifier: BSL-1.0

# One program <room>_bench from every <room>/*_bench.cpp. The target `bench` runs them all and prints one
# table; each leaves its numbers in <room>.bench.json in the build folder, and a drawing of them beside it.

if(NOT benchmark_FOUND)
    return()
endif()

find_package(Python3 REQUIRED COMPONENTS Interpreter)

set(runs)
set(results)
coterie_list_rooms(rooms *_bench.cpp)
foreach(room IN LISTS rooms)
    file(GLOB sources CONFIGURE_DEPENDS ${room}/*_bench.cpp)
    if(NOT TARGET coterie::asio AND sources MATCHES "/asio_")
        coterie_leave_out("the benchmarks ${room}/asio_*" coterie::asio)
        list(FILTER sources EXCLUDE REGEX "/asio_[^/]*$")
    endif()
    if(NOT TARGET coterie::sqlite AND sources MATCHES "/sqlite_")
        coterie_leave_out("the benchmarks ${room}/sqlite_*" coterie::sqlite)
        list(FILTER sources EXCLUDE REGEX "/sqlite_[^/]*$")
    endif()
    add_executable(${room}_bench ${sources})
    target_include_directories(${room}_bench PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
    target_link_libraries(
        ${room}_bench PRIVATE coterie::coterie coterie::fmt coterie::xxhash coterie_warnings
                              benchmark::benchmark_main
    )
    set(result ${PROJECT_BINARY_DIR}/${room}.bench.json)
    list(
        APPEND runs
        COMMAND ${room}_bench --benchmark_repetitions=5 --benchmark_min_time=0.1
                --benchmark_enable_random_interleaving=true --benchmark_report_aggregates_only=true
                --benchmark_out=${result} --benchmark_out_format=json
    )
    list(APPEND results ${result})
endforeach()

if(TARGET coterie::asio)
    target_link_libraries(adapt_bench PRIVATE coterie::asio)
endif()
if(TARGET coterie::sqlite)
    target_link_libraries(adapt_bench PRIVATE coterie::sqlite)
    target_include_directories(adapt_bench PRIVATE ${PROJECT_SOURCE_DIR}/tests)  # for support/temporary_folder.hpp
endif()
if(TARGET coterie::sodium)
    target_link_libraries(adapt_bench PRIVATE coterie::sodium)
    target_compile_definitions(adapt_bench PRIVATE COTERIE_HAS_SODIUM)
else()
    coterie_leave_out("the benchmarks of adapt/sodium.hpp" coterie::sodium)
endif()

# The benchmark of check generates its histories as the tests do, and finds external ones where they do.
set(tests ${PROJECT_SOURCE_DIR}/tests)
target_sources(check_bench PRIVATE ${tests}/support/data.cpp ${tests}/support/skip.cpp)
target_include_directories(check_bench PRIVATE ${tests})
set_source_files_properties(${tests}/support/data.cpp PROPERTIES COMPILE_DEFINITIONS COTERIE_TEST_DATA_DIR="${tests}/data")

# The cluster that it measures is that of the tests.
target_include_directories(consensus_bench PRIVATE ${tests})

add_custom_target(
    bench ${runs}
    COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/bench_table.py --svg --compiler
            "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" ${results}
    VERBATIM
    USES_TERMINAL
    COMMENT "Running the benchmarks"
)

# What a client of coordination/ costs; coordination/compare.py starts the servers and runs it.
coterie_find_missing(missing coterie::etcd coterie::zookeeper)
if(missing)
    coterie_leave_out("the benchmark client_cost" "${missing}")
else()
    add_executable(client_cost EXCLUDE_FROM_ALL coordination/client_cost.cpp)
    target_link_libraries(client_cost PRIVATE coterie::etcd coterie::zookeeper coterie_warnings)
endif()

# UUIDs beside Boost.UUID and libuuid; peers/table.py runs it, and names a library that is left out.
add_executable(uuid_peers EXCLUDE_FROM_ALL peers/uuids.cpp)
target_include_directories(uuid_peers PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(uuid_peers PRIVATE coterie::coterie coterie_warnings benchmark::benchmark_main)
# Only a Boost that has from_chars has this header.
find_path(COTERIE_BOOST_UUID_DIR boost/uuid/detail/from_chars.hpp)
mark_as_advanced(COTERIE_BOOST_UUID_DIR)
if(COTERIE_BOOST_UUID_DIR)
    target_include_directories(uuid_peers SYSTEM PRIVATE ${COTERIE_BOOST_UUID_DIR})
    target_compile_definitions(uuid_peers PRIVATE COTERIE_HAS_BOOST_UUID)
endif()
find_package(PkgConfig QUIET)
if(PkgConfig_FOUND)
    pkg_check_modules(libuuid QUIET IMPORTED_TARGET uuid)
endif()
if(libuuid_FOUND)
    target_link_libraries(uuid_peers PRIVATE PkgConfig::libuuid)
    target_compile_definitions(uuid_peers PRIVATE COTERIE_LIBUUID_VERSION="${libuuid_VERSION}")
endif()

# A host with many idle Raft groups; state/table.py runs it.
if(TARGET coterie::asio)
    add_executable(many_groups EXCLUDE_FROM_ALL state/groups.cpp)
    target_link_libraries(many_groups PRIVATE coterie::asio coterie_warnings)
endif()
