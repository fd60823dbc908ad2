# SPDX-License-Identifier: BSL-1.0

if(COTERIE_PLATFORM_TESTS)
    include(${PROJECT_SOURCE_DIR}/cmake/platform_tests.cmake)
    return()
endif()

add_compile_definitions(CATCH_CONFIG_FAST_COMPILE)  # an exception ends a test case, not only its assertion
include(${PROJECT_SOURCE_DIR}/cmake/precompiled_catch.cmake)
include(${PROJECT_SOURCE_DIR}/cmake/module_tests.cmake)

# main() and the functions of support/*.hpp, compiled once; and Catch2's header, precompiled once.
set(support support/main.cpp support/data.cpp support/interleave.cpp support/json.cpp support/skip.cpp)
add_library(coterie_test_support OBJECT ${support})
target_include_directories(coterie_test_support PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(
    coterie_test_support PUBLIC coterie::coterie Catch2::Catch2 nlohmann_json::nlohmann_json PRIVATE coterie_warnings
)
coterie_precompile_catch(coterie_test_support)
if(rapidcheck_FOUND)
    target_sources(coterie_test_support PRIVATE support/properties.cpp)
    target_link_libraries(coterie_test_support PUBLIC rapidcheck)
endif()
# main.cpp configures Catch2 itself. The others include too little to gain from the precompiled header.
set_source_files_properties(
    support/main.cpp support/data.cpp support/interleave.cpp support/skip.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON
)
set_source_files_properties(
    support/data.cpp PROPERTIES COMPILE_DEFINITIONS COTERIE_TEST_DATA_DIR="${CMAKE_CURRENT_SOURCE_DIR}/data"
)

# The operator new that counts, for the modules whose tests ask (support/allocation_counter.hpp).
add_library(coterie_test_allocations OBJECT support/allocations.cpp)
target_include_directories(coterie_test_allocations PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(coterie_test_allocations PRIVATE coterie::coterie coterie_warnings)

# The calls of the system that a test can make fail (support/system_fault.hpp).
add_library(coterie_test_system_faults OBJECT support/system_fault.cpp)
target_include_directories(coterie_test_system_faults PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(coterie_test_system_faults PRIVATE coterie::coterie coterie_warnings)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS support/system_fault.cpp)
file(STRINGS support/system_fault.cpp wrapped REGEX "^WRAP")
list(TRANSFORM wrapped REPLACE "^[A-Z_]+\\(([a-z_]+),.*" "LINKER:--wrap=\\1")
target_link_options(coterie_test_system_faults INTERFACE ${wrapped})

# What runs a scenario of <module>/scenarios/ with many seeds, for the simulations of all modules.
coterie_units(units scenarios SOURCES support/scenarios/planted.cpp support/scenarios/sweep.cpp)
add_library(coterie_test_scenarios STATIC ${units})
target_include_directories(coterie_test_scenarios PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(
    coterie_test_scenarios PRIVATE coterie::coterie Catch2::Catch2 nlohmann_json::nlohmann_json coterie_warnings
)
coterie_use_precompiled_catch(coterie_test_scenarios coterie_test_support)

# Those of adapt/ depend on which headers are included, or in which order. The fuzzer includes source files of the example
# kv.
set_source_files_properties(
    adapt/error_code_test.cpp adapt/fmt_after_ranges_test.cpp adapt/fmt_before_ranges_test.cpp adapt/print_test.cpp
    adapt/struct_json_test.cpp adapt/struct_print_test.cpp fuzz/kv_session_fuzz.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
)
# Each of these instantiates dozens of CRDTs. As one unit they would take 4 GB to compile.
set_source_files_properties(
    adapt/crdt_json_maps_test.cpp adapt/crdt_json_types_test.cpp crdt/awkward_elements_test.cpp crdt/awkward_maps_test.cpp
    PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
)

# The clusters of a thousand nodes spend their time in this file, which runs twice as fast with -O2. It is linked first, so
# the linker takes its copies of inline functions.
add_library(optimised_cluster OBJECT EXCLUDE_FROM_ALL membership/cluster.cpp)
target_link_libraries(optimised_cluster PRIVATE coterie_test_support coterie_warnings)
target_compile_options(optimised_cluster PRIVATE $<$<CXX_COMPILER_ID:GNU>:-O2>)
coterie_add_module_tests(membership LIBRARIES coterie_test_allocations SLOW_OBJECTS $<TARGET_OBJECTS:optimised_cluster>)

foreach(module IN ITEMS causality check id platforms quorum sim trace)
    coterie_add_module_tests(${module})
endforeach()
foreach(module IN ITEMS coordination crdt retry)
    coterie_add_module_tests(${module} LIBRARIES coterie_test_allocations)
endforeach()
coterie_add_module_tests(replication LIBRARIES coterie_test_allocations OPTIONAL sqlite coterie::sqlite)
coterie_add_module_tests(placement OPTIONAL libmemcached PkgConfig::libmemcached)
coterie_add_module_tests(core LIBRARIES coterie_test_allocations coterie::xxhash)
coterie_add_module_tests(consensus LIBRARIES coterie_test_allocations OPTIONAL interactions ZLIB::ZLIB)
coterie_add_module_tests(
    adapt LIBRARIES coterie::fmt coterie_test_allocations coterie_test_system_faults
    OPTIONAL sodium coterie::sodium sqlite coterie::sqlite asio coterie::asio etcd coterie::etcd zookeeper coterie::zookeeper
             asio_tls coterie::tls asio_fork coterie::tls
)
coterie_add_module_tests(compat OPTIONAL sodium coterie::sodium sqlite coterie::sqlite kv kv_parts)
if(COTERIE_ONLY_CONCURRENT_TESTS)
    return()
endif()

# All translation units of a program must use the same Asio, so the tests on Boost.Asio are a program of their own.
set(on_each_asio adapt/asio_handle_test.cpp adapt/asio_retry_test.cpp adapt/asio_tokens_test.cpp)
if(TARGET coterie::boost_asio)
    coterie_add_test_program(
        adapt_boost_tests adapt SOURCES ${on_each_asio} adapt/boost/host_test.cpp
        LIBRARIES coterie_test_support coterie_warnings coterie::boost_asio
    )
    coterie_add_test(adapt.boost_asio adapt adapt_boost_tests)
else()
    coterie_skip_test(adapt.boost_asio coterie::boost_asio)
endif()

# tools/platforms.sh sets this for the newest Asio and OpenSSL. The other programs of adapt also link the system's OpenSSL,
# through cpp-httplib.
if(COTERIE_TEST_NEWEST_LIBRARIES)
    coterie_add_test_program(
        adapt_newest_tests adapt SOURCES ${on_each_asio} adapt/asio_tls_test.cpp adapt/asio_tls_chains_test.cpp
        LIBRARIES coterie_test_support coterie_warnings coterie::asio coterie::tls
    )
    coterie_add_test(adapt.newest adapt adapt_newest_tests)
endif()

if(TARGET kv_parts)
    coterie_add_module_tests(kv LIBRARIES kv_parts coterie_test_allocations)
    coterie_module_needs(kv example_kv)  # kv/coordination_test.cpp runs it
    set_tests_properties(kv.coordination PROPERTIES COST 100)  # it waits more than it works: first, beside others
elseif(COTERIE_BUILD_EXAMPLES)
    coterie_skip_test(kv.all "${COTERIE_kv_MISSING}")
endif()
if(TARGET coordinate_parts)
    coterie_add_module_tests(coordinate LIBRARIES coordinate_parts)
endif()

# ./dev check compat. The tool needs the history and every library, so it is a target and no test.
set(compat ${CMAKE_COMMAND} -E env ${COTERIE_COMPILER_ENVIRONMENT} ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/compat.py
           --compiler ${CMAKE_CXX_COMPILER}
)
set(compat_flags -- -DASIO_STANDALONE -DASIO_HAS_CO_AWAIT ${httplib_CFLAGS} -isystem${COTERIE_PROTO_DIR})
add_custom_target(
    compat_sources
    COMMAND ${compat} ${compat_flags}
    COMMENT "The golden files, and the programs of the newest release"
    USES_TERMINAL VERBATIM
)
add_custom_target(compat_alone COMMAND ${compat} --part programs --alone ${compat_flags} USES_TERMINAL VERBATIM)
add_dependencies(compat_sources protos)
add_dependencies(compat_alone protos)
add_custom_target(compat)
add_dependencies(compat compat_sources tests_of_compat)
if(COTERIE_BUILD_EXAMPLES)
    include(compat/tools.cmake)
endif()

# The systematic search over Raft needs -O2. A sanitizer would make it too slow.
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
    add_executable(consensus_search consensus/search/search_test.cpp)
    coterie_use_mutants(consensus_search consensus)
    target_link_libraries(consensus_search PRIVATE coterie_test_support coterie_warnings)
    target_compile_options(consensus_search PRIVATE -O2 -g0)
    coterie_add_test(consensus.search consensus consensus_search)
    coterie_add_test(consensus.search.soak "consensus;soak" consensus_search [.sweep])
    set_tests_properties(consensus.search PROPERTIES COST 100)  # It runs for a minute, so it starts early.
    coterie_module_needs(consensus consensus_search)
endif()

# The longest sweeps start first, so that none of them runs alone at the end.
foreach(sweep IN ITEMS adapt.sqlite_state_faults consensus.search kv.engine_dynamo replication.map_operators)
    if(TEST ${sweep}.soak)
        set_tests_properties(${sweep}.soak PROPERTIES COST 1000)
    endif()
endforeach()

# Another language merges the JSON states by docs/formats.md alone.
coterie_add_test(
    adapt.crdt_json_python "adapt;quick" ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/support/run_unittest.py
    ${CMAKE_CURRENT_SOURCE_DIR}/adapt/crdt_json_test.py
)

# Only a program of two units shows that an explicit instantiation has all that its users need.
add_executable(extern_protocol consensus/extern_protocol/counter.cpp consensus/extern_protocol/extern_protocol_test.cpp)
target_link_libraries(extern_protocol PRIVATE coterie_test_support coterie::compiled coterie_warnings)
coterie_add_test(consensus.extern_protocol consensus extern_protocol)
coterie_module_needs(consensus extern_protocol)

# The headers of Abseil, gRPC and protobuf change under a sanitizer, and then do not fit their installed libraries.
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
    include(${PROJECT_SOURCE_DIR}/cmake/library_tests.cmake)
endif()

# No case may fall between the tiers.
coterie_add_test(
    tiers.complete tiers ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/unreached_tests.py ${CMAKE_CTEST_COMMAND}
    ${PROJECT_BINARY_DIR}
)

# A sanitizer's own code would be counted among the steps.
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
    include(${PROJECT_SOURCE_DIR}/cmake/cost_tests.cmake)
endif()

# Results that are promised to be the same everywhere, from programs that are compiled in different ways: as the other
# tests, and so that every a * b + c may be fused. What the processor cannot run is compiled all the same.
set(fused -O2 -ffp-contract=fast)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
    list(APPEND fused -march=x86-64-v3)
    include(CheckCXXSourceRuns)
    check_cxx_source_runs(
        "int main() { return __builtin_cpu_supports(\"avx2\") && __builtin_cpu_supports(\"fma\") ? 0 : 1; }"
        COTERIE_CPU_CAN_FUSE
    )
else()
    set(COTERIE_CPU_CAN_FUSE TRUE)
endif()
foreach(way IN ITEMS plain fused)
    add_executable(same_results_${way} same_results/same_results_test.cpp)
    target_link_libraries(same_results_${way} PRIVATE coterie_test_support coterie_warnings)
    coterie_module_needs(same_results same_results_${way})
endforeach()
target_compile_options(same_results_fused PRIVATE ${fused})
coterie_add_test(same_results.plain same_results same_results_plain)
if(COTERIE_CPU_CAN_FUSE)
    coterie_add_test(same_results.fused same_results same_results_fused)
else()
    coterie_add_skipped(same_results.fused same_results "this processor lacks AVX2 or FMA")
endif()

# A program that is compiled for AVX2 writes UUIDs by other code.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64" AND COTERIE_CPU_CAN_FUSE)
    add_executable(same_results_id_text id/text_x86_test.cpp)
    target_link_libraries(same_results_id_text PRIVATE coterie_test_support coterie_warnings)
    target_compile_options(same_results_id_text PRIVATE ${fused})
    coterie_module_needs(same_results same_results_id_text)
    coterie_add_test(same_results.id_text same_results same_results_id_text)
endif()

# Two shared objects with hidden symbols, and a program that uses both.
add_executable(shared_objects platforms/shared_objects/shared_objects_test.cpp)
target_link_libraries(shared_objects PRIVATE coterie_test_support coterie_warnings)
foreach(which IN ITEMS FIRST SECOND)
    add_library(shared_object_${which} SHARED platforms/shared_objects/library.cpp)
    target_include_directories(shared_object_${which} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
    target_compile_definitions(shared_object_${which} PRIVATE ${which}_LIBRARY)
    target_link_libraries(shared_object_${which} PRIVATE coterie::coterie coterie_warnings)
    target_link_libraries(shared_objects PRIVATE shared_object_${which})
endforeach()
set_target_properties(
    shared_objects shared_object_FIRST shared_object_SECOND PROPERTIES CXX_VISIBILITY_PRESET hidden
                                                                       VISIBILITY_INLINES_HIDDEN ON
)
coterie_add_test(platforms.shared_objects platforms shared_objects)
coterie_module_needs(platforms shared_objects)

# A program of C++20 units and C++23 units. It also runs the tests of `expected` on the stand-in. A build that is C++20
# throughout has no second mode, and its core_tests run on the stand-in.
if(NOT COTERIE_TEST_AS_CXX20)
    add_library(cxx20_units OBJECT core/expected_test.cpp platforms/language_modes/unit.cpp)
    set_target_properties(cxx20_units PROPERTIES CXX_STANDARD 20)
    target_include_directories(cxx20_units PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
    target_link_libraries(cxx20_units PRIVATE coterie::coterie Catch2::Catch2 coterie_warnings)
    add_executable(language_modes platforms/language_modes/language_modes_test.cpp platforms/language_modes/unit.cpp)
    target_link_libraries(language_modes PRIVATE cxx20_units coterie_test_support coterie_warnings)
    coterie_add_test(platforms.language_modes "platforms;core;quick" language_modes)
    coterie_module_needs(platforms language_modes)
    coterie_module_needs(core language_modes)
    add_dependencies(quick_tests language_modes)
endif()

# sim::test in a user's test program, which fails, hangs and crashes. A sanitizer would change how that program ends.
function(coterie_add_framework_test framework library)
    string(TOLOWER ${framework} name)
    if(NOT TARGET ${library})
        coterie_leave_out("the test sim.${name}" ${library})
        coterie_add_skipped(sim.${name} "sim;processes" "${reason}")
        return()
    endif()
    add_executable(sim_${name} sim/frameworks/cases.cpp)
    target_compile_definitions(sim_${name} PRIVATE WITH_$<UPPER_CASE:${framework}>)
    target_link_libraries(sim_${name} PRIVATE ${library} coterie::compiled coterie_warnings)
    coterie_add_test(
        sim.${name} "sim;processes" ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/support/run_unittest.py
        ${CMAKE_CURRENT_SOURCE_DIR}/sim/frameworks/frameworks_test.py ${framework}
    )
    set_tests_properties(sim.${name} PROPERTIES ENVIRONMENT COTERIE_PROGRAM=$<TARGET_FILE:sim_${name}>)
    coterie_module_needs(sim sim_${name})
    coterie_module_needs(processes sim_${name})
endfunction()
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
    coterie_add_framework_test(Catch2 coterie_test_support)
    coterie_add_framework_test(GoogleTest GTest::gtest_main)
endif()

# Nodes as processes of their own: processes/*_test.py start, kill and attack them.
if(TARGET coterie::asio)
    foreach(program IN ITEMS node attacker versioned_node)
        add_executable(processes_${program} processes/${program}.cpp)
        set_target_properties(
            processes_${program} PROPERTIES OUTPUT_NAME ${program}
                                            RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/processes
        )
        target_include_directories(processes_${program} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
        target_link_libraries(processes_${program} PRIVATE coterie_warnings coterie::asio)
        coterie_module_needs(processes processes_${program})
    endforeach()
    target_compile_options(processes_versioned_node PRIVATE -O0)  # It mostly waits, and compiles faster so.
    # It is also preloaded into programs without a sanitizer, such as sh.
    add_library(mock_resolver MODULE processes/mock_resolver.cpp)
    set_target_properties(mock_resolver PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/processes)
    target_compile_options(mock_resolver PRIVATE -fno-sanitize=all)
    target_link_options(mock_resolver PRIVATE -fno-sanitize=all)
    target_link_libraries(mock_resolver PRIVATE coterie_warnings ${CMAKE_DL_LIBS})
    coterie_module_needs(processes mock_resolver)
    if(TARGET example_kv)
        coterie_module_needs(kv mock_resolver example_coordinate example_members)
    endif()
    set(environment COTERIE_PROGRAMS=${CMAKE_CURRENT_BINARY_DIR}/processes COTERIE_HAS_TLS=$<TARGET_EXISTS:coterie::tls>)
    if(CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
        list(APPEND environment COTERIE_ATTACKS=50000)  # it finds in fewer what there is
    endif()
    file(GLOB tests CONFIGURE_DEPENDS processes/*_test.py)
    foreach(test IN LISTS tests)
        cmake_path(GET test STEM name)
        string(REGEX REPLACE "_test$" "" name ${name})
        # A test whose name begins with that of an example runs that. So does one with the name of a quickstart program.
        string(REGEX REPLACE "_.*" "" example ${name})
        set(labels processes)
        if(TARGET example_${example})
            list(APPEND labels ${example})
            coterie_module_needs(${example} example_${example} example_linearizable)
            coterie_module_needs(processes example_${example} example_linearizable)
        elseif(TARGET quickstart_${name})
            coterie_module_needs(processes quickstart_${name} example_linearizable)
        elseif(COTERIE_${name}_MISSING)
            coterie_skip_test(processes.${name} "${COTERIE_${name}_MISSING}")
            continue()
        elseif(COTERIE_${example}_MISSING)
            coterie_skip_test(processes.${name} "${COTERIE_${example}_MISSING}")
            continue()
        elseif(EXISTS ${PROJECT_SOURCE_DIR}/examples/${example} OR EXISTS ${PROJECT_SOURCE_DIR}/examples/quickstart/${name}.cpp)
            continue()
        endif()
        coterie_add_test(
            processes.${name} "${labels}" ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/support/run_unittest.py ${test}
        )
        # They wait more than they work: first, beside others.
        set_tests_properties(processes.${name} PROPERTIES ENVIRONMENT "${environment}" COST 100)
    endforeach()
else()
    coterie_skip_test(processes.all coterie::asio)
endif()

# The examples print what examples/*.txt say that they print.
if(COTERIE_BUILD_EXAMPLES)
    set(transcript ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/transcript.py --programs ${COTERIE_EXAMPLES_DIR})
    file(GLOB scripts CONFIGURE_DEPENDS examples/*.txt)
    foreach(script IN LISTS scripts)
        cmake_path(GET script STEM name)
        if(COTERIE_${name}_MISSING)
            coterie_skip_test(examples.${name} "${COTERIE_${name}_MISSING}")
        else()
            coterie_add_test(examples.${name} examples ${transcript} ${script})
        endif()
    endforeach()
    set(left_out)
    file(GLOB programs RELATIVE ${PROJECT_SOURCE_DIR}/examples ${PROJECT_SOURCE_DIR}/examples/*)
    foreach(program IN LISTS programs)
        if(COTERIE_${program}_MISSING)
            string(APPEND left_out " ${program}")
        endif()
    endforeach()
    foreach(name IN ITEMS help command_lines)
        coterie_add_test(
            examples.${name} examples ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/support/run_unittest.py
            ${CMAKE_CURRENT_SOURCE_DIR}/examples/${name}_test.py
        )
        set_property(
            TEST examples.${name} PROPERTY ENVIRONMENT "COTERIE_EXAMPLES=${COTERIE_EXAMPLES_DIR}" "COTERIE_LEFT_OUT=${left_out}"
        )
    endforeach()
    coterie_module_needs(examples examples quickstart)
    if(COTERIE_INSTALL AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
        coterie_add_test(
            packages.all packages ${CMAKE_COMMAND} -E env COTERIE_BUILD=${PROJECT_BINARY_DIR} CXX=${CMAKE_CXX_COMPILER}
            ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/support/run_unittest.py
            ${CMAKE_CURRENT_SOURCE_DIR}/packages/packages_test.py
        )
        coterie_module_needs(packages examples)
    endif()
    add_custom_target(
        update_transcripts
        COMMAND ${transcript} --update ${scripts}
        DEPENDS examples quickstart
        COMMENT "Writing what the examples print into tests/examples"
    )
endif()
