# SPDX-License-Identifier: BSL-1.0
#
# How the files of tests/<module>/ become programs and CTest entries.
#
#   <module>_tests        the files of the quick tier, with their [slow] cases
#   <module>_slow_tests   those, the files that have only slow cases, and the files that tests/tiers.cmake names
#   <module>_fault_tests  the slow files that CI runs too, which tests/tiers.cmake names
#   <module>_mutant_tests, <module>_slow_mutant_tests
#                         the files of each tier that include support/mutants.hpp, compiled with patched headers
#   <module>_cost_tests   the files *_cost_test.cpp, compiled to count their steps (cost_tests.cmake)
#
# The target quick_tests builds the quick tier, fault_tests what has the label `faults`, and tests_of_<module>
# everything of one module.

include(${PROJECT_SOURCE_DIR}/tests/tiers.cmake)
list(JOIN slow_files "|" slow_files)
list(JOIN fault_files "|" fault_files)

add_custom_target(quick_tests)
add_custom_target(fault_tests)

# coterie_module_needs(<module> <target>...): `./dev test <module>` builds these.
function(coterie_module_needs module)
    if(NOT TARGET tests_of_${module})
        add_custom_target(tests_of_${module})
    endif()
    add_dependencies(tests_of_${module} ${ARGN})
endfunction()

# Sets `kinds` to those that the cases of a file have, by their tags: plain, external, slow and soak.
function(coterie_read_kinds source)
    file(READ ${source} text)
    # Semicolons and brackets would split or join the elements of a list.
    string(REPLACE ";" "," plain_text "${text}")
    string(REPLACE "[" "<" plain_text "${plain_text}")
    string(REPLACE "]" ">" plain_text "${plain_text}")
    string(REPLACE "\\\"" "'" plain_text "${plain_text}")
    string(REGEX MATCHALL "\n[A-Z_]*TEST_CASE[A-Z_]*\\(([ ,\n]*\"[^\"]*\")*" cases "${plain_text}")
    set(kinds)
    foreach(case IN LISTS cases)
        if(case MATCHES "<\\.sweep>")
            list(APPEND kinds soak)
        elseif(case MATCHES "<(slow|interleaved)>")
            list(APPEND kinds slow)
        elseif(case MATCHES "<external>")
            list(APPEND kinds external)
        elseif(NOT case MATCHES "<\\.")
            list(APPEND kinds plain)
        endif()
    endforeach()
    if(NOT cases)
        message(FATAL_ERROR "tests/${source} has no TEST_CASE at the start of a line")
    endif()
    list(REMOVE_DUPLICATES kinds)
    if(COTERIE_ONLY_CONCURRENT_TESTS)
        string(REGEX MATCH "\\[(concurrent)\\]" kinds "${text}")
        set(kinds ${CMAKE_MATCH_1})
    endif()
    set(kinds ${kinds} PARENT_SCOPE)
endfunction()

# Adds an entry for one kind of the cases of a file: id.ulid for its plain cases, id.ulid.slow, and so on.
function(coterie_add_entry source kind program)
    cmake_path(GET source STEM file)
    cmake_path(GET source PARENT_PATH module)
    set(filter "[${kind}]~[.]")
    if(kind STREQUAL "plain")
        set(filter "~[external]~[slow]~[interleaved]~[.]")
    elseif(kind STREQUAL "slow")
        string(APPEND filter ",[#${file}][interleaved]~[.]")
    elseif(kind STREQUAL "soak")
        set(filter "[.sweep]")
    endif()
    string(REGEX REPLACE "_test$" "" name ${module}.${file})
    set(labels ${module} ${ARGN})
    if(NOT kind STREQUAL "plain")
        string(APPEND name .${kind})
        list(APPEND labels ${kind})
    endif()
    coterie_add_test(${name} "${labels}" ${program} --filenames-as-tags "[#${file}]${filter}")
endfunction()

# coterie_add_test_program(<program> <module> SOURCES <file>... [OBJECTS <object>...] LIBRARIES <target>...)
#
# The sources become the object library <program>_objects, so that another program can link them too.
function(coterie_add_test_program program module)
    cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "SOURCES;OBJECTS;LIBRARIES")
    coterie_units(units ${program} NAMESPACES SOURCES ${arg_SOURCES})
    add_library(${program}_objects OBJECT ${units})
    target_link_libraries(${program}_objects PRIVATE ${arg_LIBRARIES})
    coterie_use_precompiled_catch(${program}_objects coterie_test_support)
    add_executable(${program} ${arg_OBJECTS})
    target_link_libraries(${program} PRIVATE ${program}_objects ${arg_LIBRARIES})
    coterie_module_needs(${module} ${program})
endfunction()

# coterie_use_mutants(<target> <module>): compiles the target with the patches of <module>/mutants.txt.
function(coterie_use_mutants target module)
    set(folder ${CMAKE_CURRENT_BINARY_DIR}/mutants/${module})
    if(NOT TARGET ${module}_mutants)
        set(include ${PROJECT_SOURCE_DIR}/include)
        file(GLOB_RECURSE headers CONFIGURE_DEPENDS RELATIVE ${include} ${include}/coterie/${module}/*.hpp)
        list(TRANSFORM headers PREPEND ${folder}/ OUTPUT_VARIABLE copies)
        list(TRANSFORM headers PREPEND ${include}/)
        set(tool ${PROJECT_SOURCE_DIR}/tools/mutate.py)
        add_custom_command(
            OUTPUT ${copies} ${folder}/all_mutants.hpp
            COMMAND ${Python3_EXECUTABLE} ${tool} ${module} ${folder}
            DEPENDS ${tool} ${module}/mutants.txt ${headers}
            COMMENT "Patching the mutants into a copy of ${module}/"
        )
        add_custom_target(${module}_mutants DEPENDS ${copies})
    endif()
    add_dependencies(${target} ${module}_mutants)
    target_include_directories(${target} BEFORE PRIVATE ${folder})
    target_compile_options(${target} PRIVATE -Wno-misleading-indentation)  # A patch adds no line.
endfunction()

# coterie_included_sources(<variable> <module> <test file>...): the module's shared sources whose headers these files include.
function(coterie_included_sources variable module)
    set(shared)
    foreach(source IN LISTS ARGN)
        file(STRINGS ${source} lines REGEX "^#include \"${module}/")
        list(TRANSFORM lines REPLACE ".*\"(.*)\\.hpp\".*" "\\1.cpp")
        foreach(file IN LISTS lines)
            if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${file} AND NOT file IN_LIST shared)
                list(APPEND shared ${file})
            endif()
        endforeach()
    endforeach()
    set(${variable} ${shared} PARENT_SCOPE)
endfunction()

# coterie_add_mutant_program(<program> <module> SOURCES <file>... LIBRARIES <target>...)
#
# Patched and shipped headers cannot meet in one program, so it compiles the shared sources that it needs again.
function(coterie_add_mutant_program program module)
    cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "SOURCES;LIBRARIES")
    # The definitions of the compiled library would take the place of the patched ones.
    list(REMOVE_ITEM arg_LIBRARIES coterie::compiled)
    coterie_included_sources(shared ${module} ${arg_SOURCES})
    coterie_add_test_program(${program} ${module} SOURCES ${shared} ${arg_SOURCES} LIBRARIES ${arg_LIBRARIES})
    coterie_use_mutants(${program}_objects ${module})
endfunction()

# coterie_add_module_tests(<module> [LIBRARIES <target>...] [OPTIONAL <name> <target>...] [SLOW_OBJECTS <object>...])
#
# Builds every <module>/*_test.cpp, with the module's other sources, which the tests share. Where an optional target does
# not exist, <module>/<name>*_test.cpp is not built, and is reported as skipped. With SLOW_OBJECTS, the slow program
# takes the shared sources from these, and does not link the quick tier.
function(coterie_add_module_tests module)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "LIBRARIES;OPTIONAL;SLOW_OBJECTS")
    set(libraries coterie_test_support coterie_test_scenarios coterie_warnings ${arg_LIBRARIES})
    # These modules use most of the compiled library. The others test the header-only mode.
    if(module MATCHES "^(adapt|consensus|coordination|replication|sim)$")
        list(APPEND libraries coterie::compiled)
    endif()
    file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${module}/*_test.cpp)
    list(FILTER sources EXCLUDE REGEX "_cost_test\\.cpp$")
    if(NOT rapidcheck_FOUND)
        coterie_skip_files(sources "_properties_test\\.cpp$" rapidcheck)
    endif()
    while(arg_OPTIONAL)
        list(POP_FRONT arg_OPTIONAL name library)
        if(TARGET ${library})
            list(APPEND libraries ${library})
        else()
            coterie_skip_files(sources "^${module}/${name}(_.*)?_test\\.cpp$" ${library})
        endif()
    endwhile()

    # Each of these lists is named as its program is.
    foreach(program IN ITEMS tests slow_tests fault_tests mutant_tests slow_mutant_tests)
        set(${program})
    endforeach()
    foreach(source IN LISTS sources)
        coterie_read_kinds(${source})
        if(NOT kinds)
            continue()
        endif()
        set(program tests)
        file(STRINGS ${source} has_mutants REGEX "^#include \"support/mutants.hpp\"")
        if(has_mutants)
            set(program mutant_tests)
        endif()
        if((source MATCHES "^(${slow_files})_test" OR NOT kinds MATCHES "plain|external") AND NOT COTERIE_ONLY_CONCURRENT_TESTS)
            set(program slow_${program})
        endif()
        set(label)
        if(source MATCHES "^(${fault_files})_test")
            set(label faults)
            string(REPLACE slow_tests fault_tests program ${program})
            add_dependencies(fault_tests ${module}_${program})
        endif()
        list(APPEND ${program} ${source})
        foreach(kind IN LISTS kinds)
            if(kind STREQUAL "soak")
                coterie_add_entry(${source} ${kind} ${module}_${program})
            elseif(program MATCHES "^(slow|fault)" OR kind STREQUAL "slow")
                coterie_add_entry(${source} ${kind} ${module}_${program} ${label})
            else()
                coterie_add_entry(${source} ${kind} ${module}_${program} quick)
            endif()
        endforeach()
    endforeach()

    foreach(program IN ITEMS mutant_tests slow_mutant_tests)
        if(${program})
            coterie_add_mutant_program(${module}_${program} ${module} SOURCES ${${program}} LIBRARIES ${libraries})
        endif()
    endforeach()
    if(mutant_tests)
        add_dependencies(quick_tests ${module}_mutant_tests)
    endif()

    file(GLOB shared CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${module}/*.cpp)
    list(FILTER shared EXCLUDE REGEX "_test\\.cpp$")
    if(COTERIE_ONLY_CONCURRENT_TESTS)
        coterie_included_sources(shared ${module} ${tests})
    endif()
    set(objects)
    if(tests)
        coterie_add_test_program(${module}_tests ${module} SOURCES ${shared} ${tests} LIBRARIES ${libraries})
        add_dependencies(quick_tests ${module}_tests)
        set(objects $<TARGET_OBJECTS:${module}_tests_objects>)
        set(shared)
    endif()
    if(arg_SLOW_OBJECTS)
        set(objects ${arg_SLOW_OBJECTS})
    endif()
    foreach(program IN ITEMS slow_tests fault_tests)
        if(${program})
            coterie_add_test_program(
                ${module}_${program} ${module} SOURCES ${shared} ${${program}} OBJECTS ${objects} LIBRARIES ${libraries}
            )
        endif()
    endforeach()
endfunction()

# coterie_skip_test(<name> <missing targets>): an entry in place of tests that were not built. Every tier reports them.
function(coterie_skip_test name missing)
    coterie_leave_out("the test ${name}" "${missing}")
    string(REGEX REPLACE "\\..*" "" module ${name})
    coterie_add_skipped(${name} "${module};quick" "${reason}")
endfunction()

# coterie_skip_files(<list> <regular expression> <missing target>): takes the files that match off the list.
function(coterie_skip_files list pattern missing)
    foreach(source IN LISTS ${list})
        if(source MATCHES "${pattern}")
            string(REGEX REPLACE "(.*)/(.*)_test\\.cpp" "\\1.\\2" name ${source})
            coterie_skip_test(${name} ${missing})
        endif()
    endforeach()
    list(FILTER ${list} EXCLUDE REGEX "${pattern}")
    set(${list} ${${list}} PARENT_SCOPE)
endfunction()
