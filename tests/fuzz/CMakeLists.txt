# SPDX-License-Identifier: BSL-1.0

# Each <name>_fuzz.cpp is a libFuzzer program; ctest runs it for COTERIE_FUZZ_SECONDS, starting from
# corpus/<name>. What it finds stays in the build folder. See tools/fuzz.py.

if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    message(FATAL_ERROR "COTERIE_BUILD_FUZZERS needs clang: its libFuzzer")
endif()

set(COTERIE_FUZZ_SECONDS 4 CACHE STRING "How long ctest runs each fuzzer")

file(GLOB sources CONFIGURE_DEPENDS *_fuzz.cpp)
foreach(source IN LISTS sources)
    cmake_path(GET source STEM program)
    string(REGEX REPLACE "_fuzz$" "" name ${program})
    add_executable(${program} ${source})
    target_compile_options(${program} PRIVATE -fsanitize=fuzzer,address,undefined -fno-sanitize-recover=all)
    target_link_options(${program} PRIVATE -fsanitize=fuzzer,address,undefined)
    target_include_directories(${program} PRIVATE ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/examples)
    target_link_libraries(${program} PRIVATE coterie::coterie coterie_warnings)
    foreach(library IN ITEMS coterie::xxhash nlohmann_json::nlohmann_json)
        if(TARGET ${library})
            target_link_libraries(${program} PRIVATE ${library})
        endif()
    endforeach()

    set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    if(NOT IS_DIRECTORY ${corpus})
        set(corpus)
    endif()
    coterie_add_test(
        fuzz.${name} fuzz ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/fuzz.py --seconds ${COTERIE_FUZZ_SECONDS} --found
        ${CMAKE_CURRENT_BINARY_DIR}/${name} $<TARGET_FILE:${program}> ${corpus}
    )
    math(EXPR timeout "${COTERIE_FUZZ_SECONDS} + ${COTERIE_TEST_TIMEOUT}")
    set_tests_properties(fuzz.${name} PROPERTIES TIMEOUT ${timeout})
endforeach()
