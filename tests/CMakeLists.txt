# SPDX-License-Identifier: BSL-1.0

add_compile_definitions(CATCH_CONFIG_FAST_COMPILE)  # an exception ends a test case, not only its assertion
include(${PROJECT_SOURCE_DIR}/cmake/precompiled_catch.cmake)

# main() and the functions of support/*.hpp, compiled once; and Catch2's header, precompiled once.
add_library(coterie_test_support OBJECT support/main.cpp support/data.cpp support/interleave.cpp support/skip.cpp)
target_include_directories(coterie_test_support PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(
    coterie_test_support PUBLIC coterie::coterie Catch2::Catch2 PRIVATE coterie_warnings
)
coterie_precompile_catch(coterie_test_support)
if(rapidcheck_FOUND)
    target_sources(coterie_test_support PRIVATE support/properties.cpp)
    target_link_libraries(coterie_test_support PUBLIC rapidcheck)
endif()
set_source_files_properties(
    support/main.cpp support/data.cpp support/interleave.cpp support/properties.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON
)
set_source_files_properties(
    support/data.cpp PROPERTIES COMPILE_DEFINITIONS COTERIE_TEST_DATA_DIR="${CMAKE_CURRENT_SOURCE_DIR}/data"
)

# The tests that would run long without optimisation. Where a build has none (the address sanitizer's), these get it,
# if what it costs to compile them so is less than what it saves when they run. They come first in their
# program, so that of what other tests instantiate as well the linker takes their copy.
string(
    JOIN "|" long_tests
    "causality/causal_context"
    "check/all_orders"
    "check/linearizable"
    "consensus/log_scenarios"
    "consensus/raft_hostile"
    "coordination/session"
    "coordination/storm"
    "crdt/anti_entropy"
    "crdt/anti_entropy_traffic"
    "crdt/or_set"
    "id/snowflake_generator"
    "id/text_x86"
    "id/ulid_generator"
    "id/uuid_v7_generator"
    "kv/engine_dynamo"
    "kv/engine_raft"
    "membership/cluster"
    "membership/split_brain"
    "membership/unequal_views"
    "quorum/optimize"
    "quorum/pbs"
    "replication/range_reconciler"
    "replication/traffic"
    "retry/chaos"
    "retry/contention"
    "sim/fault_script"
    "sim/hybrid_clocks"
    "sim/payments"
    "sim/raft_mistakes"
    "sim/replicated_register"
    "sim/replication_mistakes"
    "sim/scenarios/.*"
    "sim/sessions"
    "sim/snowflake"
    "sim/sortable_ids"
    "sim/split_brain"
    "sim/swim_mistakes"
)

# Millions of simulated messages, or of items. What it costs to compile these so is less than what it saves.
set_source_files_properties(
    membership/cluster.cpp replication/range_reconciler_test.cpp replication/traffic_test.cpp
    PROPERTIES COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON
)

# What tries all interleavings (support/interleave.hpp) needs optimisation, and finds no other faults without it.
set(left_out "~[.]")
if(CMAKE_CXX_FLAGS_DEBUG MATCHES "-O0")
    string(APPEND left_out "~[interleaved]")
endif()

# coterie_add_room_tests(<room> [LIBRARIES <target>...] [OPTIONAL <library>...])
#
# An optional library is a target coterie::<library>. Where it is not known, <room>/<library>_test.cpp is left out, and
# so is each <room>/<library>_*_test.cpp.
#
# One program <room>_tests from every <room>/*_test.cpp, and one entry in ctest for each of these files:
# tests/id/ulid_test.cpp is run by `ctest -R ^id.ulid$`. The program holds the room's other sources as well,
# which the tests share. What is tagged [concurrent] in a test is an entry of its own, id.ulid.concurrent, with
# the label `concurrent`. The label of all of them is the room.
function(coterie_add_room_tests room)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "LIBRARIES;OPTIONAL")
    file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${room}/*_test.cpp)
    list(FILTER sources EXCLUDE REGEX "_cost_test\\.cpp$")
    if(NOT rapidcheck_FOUND)
        list(FILTER sources EXCLUDE REGEX "_properties_test\\.cpp$")
    endif()
    foreach(library IN LISTS arg_OPTIONAL)
        if(TARGET coterie::${library})
            list(APPEND arg_LIBRARIES coterie::${library})
        else()
            list(FILTER sources EXCLUDE REGEX "^${room}/${library}(_.*)?_test\\.cpp$")
        endif()
    endforeach()
    set(concurrent)
    foreach(source IN LISTS sources)
        file(STRINGS ${source} tagged REGEX "\\[concurrent\\]")
        if(tagged)
            list(APPEND concurrent ${source})
        endif()
    endforeach()
    if(COTERIE_ONLY_CONCURRENT_TESTS)
        set(sources ${concurrent})
    endif()
    if(NOT sources)
        return()
    endif()

    set(program ${room}_tests)
    file(GLOB shared CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${room}/*.cpp ${room}/*/*.cpp)
    list(FILTER shared EXCLUDE REGEX "_test\\.cpp$")
    set(libraries coterie_test_support coterie_warnings ${arg_LIBRARIES})
    # The shared ones come first: of what an optimised one and the tests instantiate the linker takes the first copy.
    set(compiled ${shared} ${sources})
    set(long)
    if(CMAKE_CXX_FLAGS_DEBUG MATCHES "-O0")
        set(long ${compiled})
        list(FILTER long INCLUDE REGEX "^(${long_tests})(_test)?\\.cpp$")
        list(REMOVE_ITEM compiled ${long})
    endif()
    if(long)
        add_library(${room}_long_tests OBJECT ${long})
        set_source_files_properties(${long} PROPERTIES COMPILE_OPTIONS -O1)
        target_link_libraries(${room}_long_tests PRIVATE ${libraries})
        set(long $<TARGET_OBJECTS:${room}_long_tests>)
    endif()
    add_executable(${program} ${long} ${compiled})
    target_link_libraries(${program} PRIVATE ${libraries})
    if(compiled)
        coterie_use_precompiled_catch(${program} coterie_test_support)
    endif()

    foreach(source IN LISTS sources)
        cmake_path(GET source STEM file)
        string(REGEX REPLACE "_test$" "" name ${room}.${file})
        add_test(NAME ${name} COMMAND ${program} --filenames-as-tags "[#${file}]~[concurrent]${left_out}")
        set_tests_properties(${name} PROPERTIES LABELS ${room} SKIP_RETURN_CODE 77)
        if(source IN_LIST concurrent)
            add_test(
                NAME ${name}.concurrent COMMAND ${program} --filenames-as-tags "[#${file}][concurrent]~[.]"
            )
            set_tests_properties(${name}.concurrent PROPERTIES LABELS "${room};concurrent")
        endif()
    endforeach()
endfunction()

coterie_add_room_tests(core LIBRARIES coterie::xxhash nlohmann_json::nlohmann_json)
coterie_add_room_tests(causality LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(id LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(crdt LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(quorum LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(retry LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(check LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(placement)
coterie_add_room_tests(membership LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(replication LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(consensus LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(coordination LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(trace LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(sim LIBRARIES nlohmann_json::nlohmann_json)
coterie_add_room_tests(adapt LIBRARIES coterie::fmt OPTIONAL sodium sqlite asio etcd zookeeper)
if(TARGET kv_parts)
    coterie_add_room_tests(kv LIBRARIES kv_parts)
    if(NOT COTERIE_ONLY_CONCURRENT_TESTS)
        add_dependencies(kv_tests example_kv)  # kv/coordination_test.cpp runs it
        set_tests_properties(kv.coordination PROPERTIES COST 100)  # it waits more than it works: first, beside others
    endif()
endif()
if(TARGET coordinate_parts)
    coterie_add_room_tests(coordinate LIBRARIES coordinate_parts)
endif()

# Mistakes in coordination/, planted into copies of its headers. So this is a program of its own.
if(NOT COTERIE_ONLY_CONCURRENT_TESTS)
    find_package(Python3 REQUIRED COMPONENTS Interpreter)
    set(planted ${CMAKE_CURRENT_BINARY_DIR}/planted)
    set(plant ${CMAKE_CURRENT_SOURCE_DIR}/coordination/mistakes/plant.py)
    file(GLOB headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/coterie/coordination/*.hpp)
    add_custom_command(
        OUTPUT ${planted}/coterie/coordination/mistakes.inc
        COMMAND ${Python3_EXECUTABLE} ${plant} ${PROJECT_SOURCE_DIR}/include/coterie/coordination
                ${planted}/coterie/coordination
        DEPENDS ${plant} ${headers}
        COMMENT "Planting mistakes into coordination/"
    )
    add_executable(
        coordination_mistakes coordination/mistakes/mistakes_test.cpp coordination/storm.cpp
                              ${planted}/coterie/coordination/mistakes.inc
    )
    target_include_directories(coordination_mistakes BEFORE PRIVATE ${planted})
    target_compile_options(coordination_mistakes PRIVATE -O1 -g0)
    target_link_libraries(coordination_mistakes PRIVATE coterie_test_support coterie_warnings)
    add_test(NAME coordination.mistakes COMMAND coordination_mistakes)
    set_tests_properties(coordination.mistakes PROPERTIES LABELS coordination)
endif()

# One program cost_tests from every <room>/*_cost_test.cpp: these are compiled to count their steps
# (support/steps.hpp), which a sanitizer's own code would be counted among. An entry of ctest is core.wire_cost.
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=" AND NOT COTERIE_ONLY_CONCURRENT_TESTS)
    file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */*_cost_test.cpp)
    # The fuzzers are in it as well, each as a function fuzz_<name>: fuzz/growth_cost_test.cpp.
    file(GLOB fuzzers CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} fuzz/*_fuzz.cpp)
    set(list)
    foreach(fuzzer IN LISTS fuzzers)
        cmake_path(GET fuzzer STEM name)
        string(REGEX REPLACE "_fuzz$" "" name ${name})
        set_source_files_properties(
            ${fuzzer} PROPERTIES COMPILE_DEFINITIONS LLVMFuzzerTestOneInput=fuzz_${name}
        )
        string(APPEND list "FUZZER(${name})\n")
    endforeach()
    file(CONFIGURE OUTPUT fuzzers/fuzzers.inc CONTENT "${list}")
    # What makes their inputs is not counted, and optimised. It comes last: of what others instantiate as well the
    # linker takes their copy, which counts.
    set(growth fuzz/growth_cost_test.cpp)
    set(counted ${sources} ${fuzzers})
    list(REMOVE_ITEM counted ${growth})
    add_executable(cost_tests ${counted} support/steps.cpp ${growth})
    target_include_directories(
        cost_tests PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/fuzzers ${PROJECT_SOURCE_DIR}/examples
    )
    set(count_steps -fsanitize-coverage=trace-pc)
    if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
        set(count_steps -fsanitize-coverage=bb,trace-pc)
    endif()
    set_source_files_properties(${counted} PROPERTIES COMPILE_OPTIONS "-O1;-g0;${count_steps}")
    set_source_files_properties(${growth} PROPERTIES COMPILE_OPTIONS "-O2;-g0")
    foreach(function IN ITEMS memcpy memmove memset memcmp)
        target_link_options(cost_tests PRIVATE LINKER:--wrap=${function})
    endforeach()
    target_link_libraries(
        cost_tests PRIVATE coterie_test_support coterie_warnings coterie::xxhash nlohmann_json::nlohmann_json
    )
    foreach(source IN LISTS sources)
        cmake_path(GET source STEM file)
        cmake_path(GET source PARENT_PATH room)
        string(REGEX REPLACE "_test$" "" name ${room}.${file})
        add_test(NAME ${name} COMMAND cost_tests --filenames-as-tags "[#${file}]~[.]")
        set_tests_properties(${name} PROPERTIES LABELS "${room};cost" COST 50)  # long: first
    endforeach()
endif()

# Results that are promised to be the same everywhere, from programs that are compiled in different ways: as the other
# tests, and so that every a * b + c may be fused. What the processor cannot run is compiled all the same.
if(NOT COTERIE_ONLY_CONCURRENT_TESTS)
    set(fused -O2 -ffp-contract=fast)
    set(can_run_fused TRUE)
    if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
        list(APPEND fused -march=x86-64-v3)
        include(CheckCXXSourceRuns)
        check_cxx_source_runs(
            "int main() { return __builtin_cpu_supports(\"avx2\") && __builtin_cpu_supports(\"fma\") ? 0 : 1; }"
            COTERIE_CPU_CAN_FUSE
        )
        set(can_run_fused ${COTERIE_CPU_CAN_FUSE})
    endif()
    foreach(way IN ITEMS plain fused)
        add_executable(same_results_${way} same_results/same_results_test.cpp)
        target_link_libraries(same_results_${way} PRIVATE coterie_test_support coterie_warnings)
        add_test(NAME same_results.${way} COMMAND same_results_${way})
    endforeach()
    target_compile_options(same_results_fused PRIVATE ${fused})
    if(NOT can_run_fused)
        set_tests_properties(same_results.fused PROPERTIES DISABLED TRUE)
    endif()
endif()

# Nodes as processes of their own: processes/*_test.py start, kill and attack them.
if(TARGET coterie::asio AND NOT COTERIE_ONLY_CONCURRENT_TESTS)
    find_package(Python3 REQUIRED COMPONENTS Interpreter)
    foreach(program IN ITEMS node attacker)
        add_executable(processes_${program} processes/${program}.cpp)
        set_target_properties(
            processes_${program} PROPERTIES OUTPUT_NAME ${program}
                                            RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/processes
        )
        target_include_directories(processes_${program} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
        target_link_libraries(processes_${program} PRIVATE coterie_warnings coterie::asio)
    endforeach()
    set(environment COTERIE_PROGRAMS=${CMAKE_CURRENT_BINARY_DIR}/processes)
    if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
        list(APPEND environment COTERIE_ATTACKS=50000)  # it finds in fewer what there is
    endif()
    file(GLOB tests CONFIGURE_DEPENDS processes/*_test.py)
    foreach(test IN LISTS tests)
        cmake_path(GET test STEM name)
        string(REGEX REPLACE "_test$" "" name ${name})
        # A test whose name begins with that of an example runs that.
        string(REGEX REPLACE "_.*" "" example ${name})
        if(EXISTS ${PROJECT_SOURCE_DIR}/examples/${example} AND NOT TARGET example_${example})
            continue()
        endif()
        add_test(NAME processes.${name} COMMAND ${Python3_EXECUTABLE} ${test})
        # They wait more than they work: first, beside others.
        set_tests_properties(
            processes.${name} PROPERTIES LABELS processes ENVIRONMENT "${environment}" COST 100
        )
    endforeach()
endif()

# The examples print what examples/*.txt say that they print.
if(COTERIE_BUILD_EXAMPLES)
    find_package(Python3 REQUIRED COMPONENTS Interpreter)
    set(transcript ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/transcript.py --programs
                   ${PROJECT_BINARY_DIR}/examples/bin
    )
    file(GLOB scripts CONFIGURE_DEPENDS examples/*.txt)
    foreach(script IN LISTS scripts)
        cmake_path(GET script STEM name)
        if(name IN_LIST COTERIE_EXAMPLES_LEFT_OUT)
            continue()
        endif()
        add_test(NAME examples.${name} COMMAND ${transcript} ${script})
        set_tests_properties(examples.${name} PROPERTIES LABELS examples)
    endforeach()
    add_custom_target(
        update_transcripts
        COMMAND ${transcript} --update ${scripts}
        DEPENDS examples
        COMMENT "Writing what the examples print into tests/examples"
    )
endif()
