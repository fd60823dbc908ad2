# SPDX-License-Identifier: BSL-1.0
#
# The programs <module>_cost_tests, from tests/<module>/*_cost_test.cpp. They are compiled to count their steps
# (support/steps.hpp).

set(count_steps -O1 -g0 -DXXH_NO_INLINE_HINTS -fsanitize-coverage=trace-pc)
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    list(APPEND count_steps -fsanitize-coverage=bb)
endif()

add_library(coterie_test_steps OBJECT support/steps.cpp)
target_include_directories(coterie_test_steps PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(coterie_test_steps PRIVATE coterie::coterie coterie_warnings)
target_compile_options(coterie_test_steps PRIVATE -O2)  # It runs for every step.
foreach(function IN ITEMS memcpy memmove memset memcmp)
    target_link_options(coterie_test_steps INTERFACE LINKER:--wrap=${function})
endforeach()

coterie_list_rooms(modules *_cost_test.cpp)
foreach(module IN LISTS modules)
    file(GLOB tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${module}/*_cost_test.cpp)
    set(counted ${tests})
    if(module STREQUAL "fuzz")
        # Here the fuzzers are what is counted, each as a function fuzz_<name>.
        file(GLOB counted CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} fuzz/*_fuzz.cpp)
        set(list)
        foreach(fuzzer IN LISTS counted)
            string(REGEX REPLACE "fuzz/(.*)_fuzz\\.cpp" "\\1" name ${fuzzer})
            set_source_files_properties(${fuzzer} PROPERTIES COMPILE_DEFINITIONS LLVMFuzzerTestOneInput=fuzz_${name})
            string(APPEND list "FUZZER(${name})\n")
        endforeach()
        file(CONFIGURE OUTPUT fuzzers/fuzzers.inc CONTENT "${list}")
    endif()
    set(program ${module}_cost_tests)
    coterie_units(units ${module}_cost NAMESPACES SOURCES ${counted})
    set_source_files_properties(${units} PROPERTIES COMPILE_OPTIONS "${count_steps}")
    add_executable(${program} ${units})
    target_link_libraries(${program} PRIVATE coterie_test_support coterie_test_steps coterie_warnings coterie::xxhash)
    coterie_module_needs(${module} ${program})
    foreach(test IN LISTS tests)
        coterie_add_entry(${test} plain ${program} cost)
    endforeach()
endforeach()

# The example cart is counted from its own sources.
set(cart cart cart_play text_input)
list(TRANSFORM cart REPLACE ".+" "${PROJECT_SOURCE_DIR}/examples/common/\\0.cpp")
target_sources(examples_cost_tests PRIVATE ${cart})
set_source_files_properties(${cart} PROPERTIES COMPILE_OPTIONS "${count_steps}")
target_include_directories(examples_cost_tests PRIVATE ${PROJECT_SOURCE_DIR}/examples)
target_link_libraries(examples_cost_tests PRIVATE coterie::fmt)

# What makes the fuzzers' inputs is not counted, and is optimised. It comes last: of a template that others instantiate as
# well, the linker takes their copy, which counts.
target_sources(fuzz_cost_tests PRIVATE fuzz/growth_cost_test.cpp)
set_source_files_properties(fuzz/growth_cost_test.cpp PROPERTIES COMPILE_OPTIONS "-O2;-g0")
target_include_directories(fuzz_cost_tests PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/fuzzers ${PROJECT_SOURCE_DIR}/examples)
set_tests_properties(fuzz.growth_cost PROPERTIES COST 200)  # It is the longest test, so it starts first.
