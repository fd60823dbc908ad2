# SPDX-License-Identifier: BSL-1.0
#
# What the project's own tests, examples and benchmarks share. Nothing of it reaches a consumer.

# coterie::compiled is then built in this standard too.
set(CMAKE_CXX_STANDARD 23)
if(COTERIE_TEST_AS_CXX20)
    set(CMAKE_CXX_STANDARD 20)
endif()
set(CMAKE_CXX_STANDARD_REQUIRED ON)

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
    # Without these, GCC marks the end of each object's life on every path of an exception.
    add_compile_options(-fno-lifetime-dse -fstack-reuse=none)
endif()

# For clang -Og is -O1, which compiles for much longer than the tests then save.
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    string(REPLACE -Og -O0 CMAKE_CXX_FLAGS_DEBUG "${CMAKE_CXX_FLAGS_DEBUG}")
endif()

# A compiler takes up to 2.5 GB for a unit, so memory limits how many run at once. More of them than cores would only
# evict each other from the processor's caches.
cmake_host_system_information(RESULT memory QUERY TOTAL_PHYSICAL_MEMORY)
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR compilers "(${memory} + 2499) / 2500")
if(compilers GREATER cores AND cores GREATER 0)
    set(compilers ${cores})
endif()
set_property(GLOBAL APPEND PROPERTY JOB_POOLS coterie_compilers=${compilers})
set(CMAKE_JOB_POOL_COMPILE coterie_compilers)

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # GCC takes the files of a unity build for headers, in which a type of an anonymous namespace would be a mistake.
    target_compile_options(coterie_warnings INTERFACE -Wno-subobject-linkage)
    # Its garbage collector finds little to free in them, so it starts late: at 1 GB, or at 3 GB where memory allows.
    set(heap_kb 1048576)
    math(EXPR memory_for_each "${memory} / ${compilers}")
    if(memory_for_each GREATER 7500)
        set(heap_kb 3145728)
    endif()
    target_compile_options(coterie_warnings INTERFACE --param=ggc-min-heapsize=${heap_kb})
    # Each use of std::move and std::forward would otherwise be a function to instantiate and inline.
    if(CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 12)
        target_compile_options(coterie_warnings INTERFACE -ffold-simple-inlines)
    endif()
    include(CheckLinkerFlag)
    check_linker_flag(CXX -fuse-ld=gold COTERIE_HAS_GOLD)
    if(COTERIE_HAS_GOLD AND NOT CMAKE_CROSSCOMPILING)
        add_link_options(-fuse-ld=gold)
    endif()
endif()

include(${CMAKE_CURRENT_LIST_DIR}/add_test.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/launcher.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/units.cmake)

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
