# SPDX-License-Identifier: BSL-1.0
cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)

find_package(coterie CONFIG REQUIRED COMPONENTS asio boost_asio etcd fmt json sodium sqlite tls xxhash zookeeper)

foreach(property IN ITEMS INTERFACE_COMPILE_OPTIONS INTERFACE_COMPILE_DEFINITIONS INTERFACE_LINK_LIBRARIES)
    get_target_property(leaked coterie::coterie ${property})
    if(leaked)
        message(FATAL_ERROR "coterie::coterie hands on ${property}: ${leaked}")
    endif()
endforeach()

enable_testing()
add_executable(plain ../plain.cpp)
target_link_libraries(plain PRIVATE coterie::coterie)
add_test(NAME plain COMMAND plain)

add_executable(with_libraries ../with_libraries.cpp)
target_link_libraries(with_libraries PRIVATE coterie::asio coterie::etcd coterie::fmt coterie::json coterie::sodium coterie::sqlite coterie::tls coterie::xxhash coterie::zookeeper)
add_test(NAME with_libraries COMMAND with_libraries)
set_tests_properties(plain with_libraries PROPERTIES TIMEOUT 60)
