# SPDX-License-Identifier: BSL-1.0
#
# How a compiler is started: on huge pages, and through ccache. Neither changes what it writes.

# The variables that put a compiler on huge pages, where Linux gives them only on request.
set(COTERIE_COMPILER_ENVIRONMENT GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
set(preloaded ${PROJECT_BINARY_DIR}/generated/huge_pages.so)
# LD_PRELOAD cannot quote a path.
if(LINUX AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT CMAKE_CROSSCOMPILING AND preloaded MATCHES "^[-A-Za-z0-9_./]+$")
    include(CheckCXXSymbolExists)
    check_cxx_symbol_exists(__GLIBC__ features.h COTERIE_HAS_GLIBC)
    if(COTERIE_HAS_GLIBC AND CMAKE_SIZEOF_VOID_P EQUAL 8)
        file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/generated)
        execute_process(
            COMMAND ${CMAKE_CXX_COMPILER} -shared -fPIC -nostdlib ${CMAKE_CURRENT_LIST_DIR}/huge_pages.cpp -o ${preloaded} -lc
            RESULT_VARIABLE status
        )
        if(status EQUAL 0)
            list(APPEND COTERIE_COMPILER_ENVIRONMENT LD_PRELOAD=${preloaded})
        endif()
    endif()
endif()

# ccache, where it is installed. A compilation in another checkout of the same sources is found as well: paths
# below the source folder do not count, and what the compiler writes names them relative to it. Beside a
# precompiled header ccache can only help when it may ignore that header's time stamp and its macros.
find_program(CCACHE ccache)
mark_as_advanced(CCACHE)
if(CCACHE AND UNIX AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    set(CMAKE_CXX_COMPILER_LAUNCHER ${PROJECT_BINARY_DIR}/generated/by_ccache)
    list(JOIN COTERIE_COMPILER_ENVIRONMENT " " variables)
    file(
        CONFIGURE
        OUTPUT ${CMAKE_CXX_COMPILER_LAUNCHER}
        CONTENT
            "#!/bin/sh
${variables} CCACHE_BASEDIR='${PROJECT_SOURCE_DIR}' CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 \\
CCACHE_SLOPPINESS=pch_defines,time_macros exec '${CCACHE}' \"$@\"
"
    )
    file(CHMOD ${CMAKE_CXX_COMPILER_LAUNCHER} PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
    add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=)
    if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
        add_compile_options(-fpch-preprocess)
    endif()
endif()
