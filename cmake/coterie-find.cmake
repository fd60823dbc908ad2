# SPDX-License-Identifier: BSL-1.0
#
# Looks for the libraries that package managers install in different forms. Read by the build and by the installed
# package. Each macro leaves a target's name in coterie_<library>, or nothing.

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
