# SPDX-License-Identifier: BSL-1.0
cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)

# FETCHCONTENT_SOURCE_DIR_COTERIE says where the sources are; a real project gives GIT_REPOSITORY here.
include(FetchContent)
FetchContent_Declare(coterie SYSTEM)
FetchContent_MakeAvailable(coterie)

if(TARGET coterie_warnings)
    message(FATAL_ERROR "coterie builds its own programs in somebody else's project")
endif()

enable_testing()
add_executable(plain ../plain.cpp)
target_link_libraries(plain PRIVATE coterie::coterie)
add_test(NAME plain COMMAND plain)
set_tests_properties(plain PROPERTIES TIMEOUT 60)
