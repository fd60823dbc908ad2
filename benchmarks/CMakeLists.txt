# SPDX-License-Identifier: BSL-1.0

# One program <module>_bench from every <module>/*_bench.cpp, which tools/bench_run.py runs. The target `bench` runs those
# of all modules.

# The head of each table names the compiler and its flags.
string(TOUPPER "${CMAKE_BUILD_TYPE}" build_type)
string(REPLACE GNU g++ compiler "${CMAKE_CXX_COMPILER_ID}")
string(JOIN " " flags -std=c++23 ${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${build_type}})
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/compiler.txt "${compiler} ${CMAKE_CXX_COMPILER_VERSION}, ${flags}\n")

# The table of the overview has the order in which its files are linked.
add_executable(
    overview_bench overview/ids_bench.cpp overview/crdts_bench.cpp overview/clocks_bench.cpp
                   overview/retry_and_quorum_bench.cpp
)
target_include_directories(overview_bench PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(overview_bench PRIVATE coterie::coterie coterie_warnings benchmark::benchmark_main)

coterie_list_rooms(rooms *_bench.cpp)
list(REMOVE_ITEM rooms overview)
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
    if(NOT TARGET coterie::json AND sources MATCHES "_json_bench")
        coterie_leave_out("the benchmarks ${room}/*_json" coterie::json)
        list(FILTER sources EXCLUDE REGEX "_json_bench[^/]*$")
    endif()
    add_executable(${room}_bench ${sources})
    target_include_directories(${room}_bench PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
    target_link_libraries(
        ${room}_bench PRIVATE coterie::coterie coterie::fmt coterie::xxhash coterie_warnings
                              benchmark::benchmark_main
    )
endforeach()

target_include_directories(adapt_bench PRIVATE ${PROJECT_SOURCE_DIR}/tests)  # for support/temporary_folder.hpp
if(TARGET coterie::asio)
    target_link_libraries(adapt_bench PRIVATE coterie::asio)
endif()
if(TARGET coterie::json)
    target_link_libraries(adapt_bench PRIVATE coterie::json)
endif()
if(TARGET coterie::sqlite)
    target_link_libraries(adapt_bench PRIVATE coterie::sqlite)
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

list(TRANSFORM rooms APPEND _bench OUTPUT_VARIABLE programs)
list(TRANSFORM rooms PREPEND --module= OUTPUT_VARIABLE modules)
add_custom_target(
    bench ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/bench_run.py --build ${PROJECT_BINARY_DIR} ${modules}
    VERBATIM
    USES_TERMINAL
    COMMENT "Running the benchmarks"
)
add_dependencies(bench ${programs})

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
add_library(uuid_libraries INTERFACE)
target_link_libraries(uuid_peers PRIVATE uuid_libraries)
# Boost.UUID chooses its instructions at compile time.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
    add_executable(uuid_peers_v3 EXCLUDE_FROM_ALL peers/uuids.cpp)
    target_compile_options(uuid_peers_v3 PRIVATE -march=x86-64-v3)
    target_link_libraries(uuid_peers_v3 PRIVATE uuid_libraries)
    add_dependencies(uuid_peers uuid_peers_v3)
endif()
target_include_directories(uuid_libraries INTERFACE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(uuid_libraries INTERFACE coterie::coterie coterie_warnings benchmark::benchmark_main)
# Only a Boost that has from_chars has this header.
find_path(COTERIE_BOOST_UUID_DIR boost/uuid/detail/from_chars.hpp)
mark_as_advanced(COTERIE_BOOST_UUID_DIR)
if(COTERIE_BOOST_UUID_DIR)
    target_include_directories(uuid_libraries SYSTEM INTERFACE ${COTERIE_BOOST_UUID_DIR})
    target_compile_definitions(uuid_libraries INTERFACE COTERIE_HAS_BOOST_UUID)
endif()
find_package(PkgConfig QUIET)
if(PkgConfig_FOUND)
    pkg_check_modules(libuuid QUIET IMPORTED_TARGET uuid)
endif()
if(libuuid_FOUND)
    target_link_libraries(uuid_libraries INTERFACE PkgConfig::libuuid)
    target_compile_definitions(uuid_libraries INTERFACE COTERIE_LIBUUID_VERSION="${libuuid_VERSION}")
endif()

# A host with many idle Raft groups; state/table.py runs it.
if(TARGET coterie::asio)
    add_executable(many_groups EXCLUDE_FROM_ALL state/groups.cpp)
    target_link_libraries(many_groups PRIVATE coterie::asio coterie_warnings)
endif()
