# SPDX-License-Identifier: BSL-1.0
# programs_test.py sets SOURCE, LIBRARIES, and either REPOSITORY or CMAKE_PREFIX_PATH.
cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)

if(REPOSITORY)
    include(FetchContent)
    FetchContent_Declare(coterie GIT_REPOSITORY ${REPOSITORY} GIT_TAG main)
    FetchContent_MakeAvailable(coterie)
else()
    find_package(coterie CONFIG REQUIRED COMPONENTS asio httplib)
endif()

add_executable(programs ${SOURCE})
target_link_libraries(programs PRIVATE ${LIBRARIES})

# CMake refuses to export a library whose dependencies are neither imported nor exported.
add_library(exported INTERFACE)
target_link_libraries(exported INTERFACE ${LIBRARIES})
install(TARGETS exported EXPORT exported)
install(EXPORT exported DESTINATION share/exported)
