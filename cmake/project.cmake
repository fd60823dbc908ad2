# SPDX-License-Identifier: BSL-1.0
#
# What the project's own tests, examples and benchmarks share. Nothing of it reaches a consumer.

add_library(coterie_warnings INTERFACE)
target_compile_options(
    coterie_warnings INTERFACE -Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wshadow
)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13)
    # At -O1 these see faults in the std::string of libstdc++ 12 that are not there (GCC bugs 105329, 105651);
    # beside a precompiled header they are reported even though they lie in a header of the system.
    target_compile_options(
        coterie_warnings INTERFACE -Wno-array-bounds -Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread
    )
endif()

set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and the scan needs a tool that clang may lack.

# -Og inlines the small functions of templates, which makes the tests about five times as fast as with -O0. Without the passes
# below, which mostly tune machine code, GCC also compiles no longer than with -O0.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_BUILD_TYPE STREQUAL "Debug" AND CMAKE_CXX_FLAGS_DEBUG MATCHES "-Og")
    add_compile_options(
        -fno-combine-stack-adjustments -fno-compare-elim -fno-cprop-registers -fno-dce -fno-dse -fno-forward-propagate
        -fno-guess-branch-probability -fno-ipa-profile -fno-ipa-reference -fno-ipa-reference-addressable -fno-reorder-blocks
        -fno-shrink-wrap -fno-split-wide-types -fno-thread-jumps -fira-region=one --param=ira-max-conflict-table-size=0
    )
endif()

# For clang -Og is -O1, which compiles for much longer than the tests then save.
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    string(REPLACE -Og -O0 CMAKE_CXX_FLAGS_DEBUG "${CMAKE_CXX_FLAGS_DEBUG}")
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # GCC takes the files of a unity build for headers, in which a type of an anonymous namespace would be a mistake.
    # Its garbage collector finds little to free in them, so it starts late.
    target_compile_options(coterie_warnings INTERFACE -Wno-subobject-linkage --param=ggc-min-heapsize=1048576)
    # Each use of std::move and std::forward would otherwise be a function to instantiate and inline.
    target_compile_options(coterie_warnings INTERFACE -ffold-simple-inlines)
    include(CheckLinkerFlag)
    check_linker_flag(CXX -fuse-ld=gold COTERIE_HAS_GOLD)
    if(COTERIE_HAS_GOLD AND NOT CMAKE_CROSSCOMPILING)
        add_link_options(-fuse-ld=gold)
    endif()
endif()

# A compiler takes up to 2.5 GB for a unit, so memory limits how many run at once.
cmake_host_system_information(RESULT memory QUERY TOTAL_PHYSICAL_MEMORY)
math(EXPR compilers "(${memory} + 2499) / 2500")
set_property(GLOBAL APPEND PROPERTY JOB_POOLS coterie_compilers=${compilers})
set(CMAKE_JOB_POOL_COMPILE coterie_compilers)

include(${CMAKE_CURRENT_LIST_DIR}/units.cmake)

# coterie_leave_out(<what> <missing target>): says what is not built and why. Sets `reason` to the why.
function(coterie_leave_out what missing)
    set(coterie::asio "Asio (libasio-dev)")
    set(coterie::boost_asio "Boost.Asio 1.77 or later (libboost1.81-dev)")
    set(PkgConfig::libmemcached "libmemcached (libmemcached-dev, pkg-config)")
    set(coterie::sodium "libsodium (libsodium-dev, pkg-config)")
    set(coterie::sqlite "SQLite (libsqlite3-dev, pkg-config)")
    set(coterie::etcd "cpp-httplib (libcpp-httplib-dev)${coterie_httplib_reason}")
    set(coterie::zookeeper "libzookeeper_mt (libzookeeper-mt-dev)")
    set(rapidcheck "RapidCheck (librapidcheck-dev)")
    set(ZLIB::ZLIB "zlib (zlib1g-dev)")
    set(names)
    foreach(target IN LISTS missing)
        list(APPEND names "${${target}}")
    endforeach()
    list(JOIN names ", " names)
    set(reason "CMake did not find ${names}")
    message(STATUS "Leaving out ${what}: ${reason}")
    set(reason "${reason}" PARENT_SCOPE)
endfunction()

# coterie_find_missing(<variable> <target>...): those of the targets that do not exist.
function(coterie_find_missing variable)
    set(missing)
    foreach(target IN LISTS ARGN)
        if(NOT TARGET ${target})
            list(APPEND missing ${target})
        endif()
    endforeach()
    set(${variable} ${missing} PARENT_SCOPE)
endfunction()

# ccache, where it is installed. A compilation in another checkout of the same sources is found as well: paths
# below the source folder do not count, and what the compiler writes names them relative to it. Beside a
# precompiled header ccache can only help when it may ignore that header's time stamp and its macros.
# The launcher also has malloc ask for huge pages, which makes the compilers 5 to 10% faster.
find_program(CCACHE ccache)
mark_as_advanced(CCACHE)
if(CCACHE AND UNIX AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    set(CMAKE_CXX_COMPILER_LAUNCHER ${PROJECT_BINARY_DIR}/generated/by_ccache)
    file(
        CONFIGURE
        OUTPUT ${CMAKE_CXX_COMPILER_LAUNCHER}
        CONTENT
            "#!/bin/sh
GLIBC_TUNABLES=glibc.malloc.hugetlb=1 CCACHE_BASEDIR='${PROJECT_SOURCE_DIR}' CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 \\
CCACHE_SLOPPINESS=pch_defines,time_macros exec '${CCACHE}' \"$@\"
"
    )
    file(CHMOD ${CMAKE_CXX_COMPILER_LAUNCHER} PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
    add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=)
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
        add_compile_options(-fpch-preprocess)
    endif()
endif()

# coterie_list_rooms(<variable> <pattern>): the folders, here, that hold files of the pattern.
function(coterie_list_rooms variable pattern)
    file(GLOB files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */${pattern})
    set(rooms)
    foreach(file IN LISTS files)
        cmake_path(GET file PARENT_PATH room)
        list(APPEND rooms ${room})
    endforeach()
    list(REMOVE_DUPLICATES rooms)
    set(${variable} ${rooms} PARENT_SCOPE)
endfunction()
