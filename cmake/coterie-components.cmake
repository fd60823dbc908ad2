# SPDX-License-Identifier: BSL-1.0
#
# What a program links when it includes a header that ties to another library, for whichever of those
# is known. Read by the build and by the installed package.

if(TARGET fmt::fmt AND NOT TARGET coterie::fmt)
    add_library(coterie::fmt INTERFACE IMPORTED GLOBAL)
    target_link_libraries(coterie::fmt INTERFACE coterie::coterie fmt::fmt)
endif()

if(XXHASH_INCLUDE_DIR AND NOT TARGET coterie::xxhash)
    add_library(coterie::xxhash INTERFACE IMPORTED GLOBAL)
    target_include_directories(coterie::xxhash SYSTEM INTERFACE ${XXHASH_INCLUDE_DIR})
    target_link_libraries(coterie::xxhash INTERFACE coterie::coterie)
endif()

if(TARGET PkgConfig::libsodium AND NOT TARGET coterie::sodium)
    add_library(coterie::sodium INTERFACE IMPORTED GLOBAL)
    target_link_libraries(coterie::sodium INTERFACE coterie::coterie PkgConfig::libsodium)
endif()

if(TARGET PkgConfig::coterie_openssl AND NOT TARGET coterie::tls)
    add_library(coterie::tls INTERFACE IMPORTED GLOBAL)
    target_link_libraries(coterie::tls INTERFACE coterie::coterie PkgConfig::coterie_openssl)
endif()

if(TARGET PkgConfig::sqlite3 AND NOT TARGET coterie::sqlite)
    add_library(coterie::sqlite INTERFACE IMPORTED GLOBAL)
    target_link_libraries(coterie::sqlite INTERFACE coterie::coterie PkgConfig::sqlite3)
endif()

if(coterie_httplib AND TARGET nlohmann_json::nlohmann_json AND NOT TARGET coterie::etcd)
    find_package(Threads)
    if(TARGET Threads::Threads)
        add_library(coterie::etcd INTERFACE IMPORTED GLOBAL)
        target_link_libraries(
            coterie::etcd INTERFACE coterie::coterie ${coterie_httplib} nlohmann_json::nlohmann_json Threads::Threads
        )
    endif()
endif()

if(ZOOKEEPER_INCLUDE_DIR AND coterie_zookeeper AND NOT TARGET coterie::zookeeper)
    add_library(coterie::zookeeper INTERFACE IMPORTED GLOBAL)
    target_include_directories(coterie::zookeeper SYSTEM INTERFACE ${ZOOKEEPER_INCLUDE_DIR})
    target_compile_definitions(coterie::zookeeper INTERFACE THREADED)
    target_link_libraries(coterie::zookeeper INTERFACE coterie::coterie ${coterie_zookeeper})
endif()

# coterie_add_asio(<target> <variable that holds the include folder> <definition>)
macro(coterie_add_asio target folder definition)
    if(${folder} AND NOT TARGET ${target})
        find_package(Threads)
        if(TARGET Threads::Threads)
            add_library(${target} INTERFACE IMPORTED GLOBAL)
            target_include_directories(${target} SYSTEM INTERFACE ${${folder}})
            target_compile_definitions(${target} INTERFACE ${definition})
            target_link_libraries(${target} INTERFACE coterie::coterie Threads::Threads)
        endif()
    endif()
endmacro()
coterie_add_asio(coterie::asio ASIO_INCLUDE_DIR ASIO_STANDALONE)
coterie_add_asio(coterie::boost_asio COTERIE_BOOST_ASIO_DIR COTERIE_BOOST_ASIO)

if(TARGET nlohmann_json::nlohmann_json AND NOT TARGET coterie::json)
    add_library(coterie::json INTERFACE IMPORTED GLOBAL)
    target_link_libraries(coterie::json INTERFACE coterie::coterie nlohmann_json::nlohmann_json)
endif()
