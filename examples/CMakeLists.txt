# SPDX-License-Identifier: BSL-1.0

# Each folder is a program of the folder's name, but for two: common/ is what they share, compiled once, and each file of
# quickstart/ is a program.

set(COTERIE_EXAMPLES_DIR ${CMAKE_CURRENT_BINARY_DIR}/bin CACHE PATH "The folder for the example programs")
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${COTERIE_EXAMPLES_DIR})
add_custom_target(examples)

# Its local names collide with those of the other files of kv.
set_source_files_properties(kv/engines/raft/engine_raft.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} common/*.cpp)
coterie_units(units common SOURCES ${sources})
add_library(examples_common STATIC ${units})
target_include_directories(examples_common PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(
    examples_common PUBLIC coterie::coterie coterie::fmt coterie::xxhash CLI11::CLI11
                           nlohmann_json::nlohmann_json PRIVATE coterie_warnings
)
# The tests have built this library already. A single example, such as the tour, is built sooner without it.
if(COTERIE_BUILD_TESTS)
    target_link_libraries(examples_common PUBLIC coterie::compiled)
endif()

# What they share on sockets.
set(sockets coterie::asio coterie::sodium)
coterie_find_missing(missing ${sockets})
if(NOT missing)
    file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} common/sockets/*.cpp)
    coterie_units(units sockets SOURCES ${sources})
    add_library(examples_sockets STATIC ${units})
    target_link_libraries(examples_sockets PUBLIC examples_common ${sockets} PRIVATE coterie_warnings)
    if(TARGET coterie::tls)
        target_link_libraries(examples_sockets PRIVATE coterie::tls)
        target_compile_definitions(examples_sockets PRIVATE EXAMPLES_HAVE_TLS)
    else()
        coterie_leave_out("TLS in kv and in coordinate --raft" coterie::tls)
    endif()
endif()

# What a program needs beside these. Where that is not installed, the program is left out, and its tests are skipped.
set(kv_needs ${sockets} coterie::sqlite)
set(members_needs ${sockets})
set(payments_needs coterie::httplib coterie::sqlite)
set(pingpong_needs ${sockets})

# A file that is left out by itself: the definition that tells its program that it is there, then what it needs.
set(kv/load/load_etcd.cpp KV_HAS_HTTP coterie::httplib)
set(coordinate/store_etcd.cpp COORDINATE_HAS_ETCD coterie::etcd)
set(coordinate/store_zookeeper.cpp COORDINATE_HAS_ZOOKEEPER coterie::zookeeper)
set(coordinate/store_raft.cpp COORDINATE_HAS_RAFT ${sockets})

coterie_list_rooms(programs *.cpp)
list(REMOVE_ITEM programs common quickstart)
foreach(program IN LISTS programs)
    coterie_find_missing(missing ${${program}_needs})
    if(missing)
        coterie_leave_out("the example ${program}" "${missing}")
        set(COTERIE_${program}_MISSING ${missing} PARENT_SCOPE)
        continue()
    endif()
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${program}/*.cpp)
    set(libraries examples_common coterie_warnings ${${program}_needs})
    set(definitions)
    foreach(source IN LISTS sources)
        set(needs ${${source}})
        list(POP_FRONT needs definition)
        coterie_find_missing(missing ${needs})
        if(missing)
            coterie_leave_out("examples/${source}" "${missing}")
            list(REMOVE_ITEM sources ${source})
        else()
            list(APPEND definitions ${definition})
            list(APPEND libraries ${needs})
        endif()
    endforeach()
    if(coterie::asio IN_LIST libraries)
        list(APPEND libraries examples_sockets)
    endif()

    # What has tests of its own is a library for them.
    if(EXISTS ${PROJECT_SOURCE_DIR}/tests/${program}/ AND NOT EXISTS ${PROJECT_SOURCE_DIR}/include/coterie/${program})
        list(REMOVE_ITEM sources ${program}/main.cpp)
        coterie_units(units ${program}_parts SOURCES ${sources})
        add_library(${program}_parts STATIC ${units})
        target_link_libraries(${program}_parts PUBLIC ${libraries})
        target_compile_definitions(${program}_parts PRIVATE ${definitions})
        set(sources ${program}/main.cpp)
        set(libraries ${program}_parts)
    endif()
    coterie_units(units ${program} SOURCES ${sources})
    add_executable(example_${program} ${units})
    set_target_properties(example_${program} PROPERTIES OUTPUT_NAME ${program})
    target_link_libraries(example_${program} PRIVATE ${libraries})
    add_dependencies(examples example_${program})
endforeach()

# kv frees the strings of many commands at once, which overflows the thread cache of glibc's allocator. A sanitizer brings
# an allocator of its own.
option(COTERIE_KV_JEMALLOC "On Linux, link kv with jemalloc if that is installed" ON)
if(COTERIE_KV_JEMALLOC AND TARGET example_kv AND CMAKE_SYSTEM_NAME STREQUAL Linux AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
    find_library(COTERIE_JEMALLOC_LIBRARY jemalloc)
    mark_as_advanced(COTERIE_JEMALLOC_LIBRARY)
    if(COTERIE_JEMALLOC_LIBRARY)
        target_link_libraries(example_kv PRIVATE ${COTERIE_JEMALLOC_LIBRARY})
    endif()
endif()

# These are for copying, so they are not installed. Most need the headers alone.
set(grpc_retry_needs coterie::grpc greeter_proto)
set(http_counter_needs coterie::asio coterie::httplib)
set(quota_needs coterie::asio)
set(replicator_needs coterie::asio)
add_custom_target(quickstart)
file(GLOB sources CONFIGURE_DEPENDS quickstart/*.cpp)
foreach(source IN LISTS sources)
    cmake_path(GET source STEM name)
    coterie_find_missing(missing ${${name}_needs})
    if(missing)
        coterie_leave_out("the example quickstart/${name}" "${missing}")
        set(COTERIE_${name}_MISSING ${missing} PARENT_SCOPE)
        continue()
    endif()
    add_executable(quickstart_${name} ${source})
    target_link_libraries(quickstart_${name} PRIVATE coterie::coterie coterie_warnings ${${name}_needs})
    # gRPC takes long to compile, so `./dev test libraries` builds its program.
    if(NOT coterie::grpc IN_LIST ${name}_needs)
        add_dependencies(quickstart quickstart_${name})
    endif()
endforeach()

add_custom_target(demo COMMAND example_tour USES_TERMINAL COMMENT "The tour")
