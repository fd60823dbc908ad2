# SPDX-License-Identifier: BSL-1.0
#
# `./dev test libraries`. Each file of tests/libraries is a program, so that it links only its own component.

add_custom_target(tests_of_libraries)

# coterie_skip_library_test(<module> <name> <missing targets>): the entry is skipped, or fails where the variable CI is set.
function(coterie_skip_library_test module name missing)
    coterie_leave_out("the test ${module}.${name}" "${missing}")
    if("$ENV{CI}" STREQUAL "")
        coterie_add_skipped(${module}.${name} ${module} "${reason}")
    else()
        coterie_add_test(${module}.${name} ${module} ${CMAKE_COMMAND} -E echo "error: ${reason}, which CI requires")
        set_tests_properties(${module}.${name} PROPERTIES WILL_FAIL ON)
    endif()
endfunction()

# coterie_add_library_test(<component> [<other target>...])
function(coterie_add_library_test name)
    coterie_find_missing(missing coterie::${name} ${ARGN})
    if(missing)
        coterie_skip_library_test(libraries ${name} "${missing}")
        return()
    endif()
    set(program libraries_${name}_tests)
    add_executable(${program} libraries/${name}_test.cpp)
    target_link_libraries(${program} PRIVATE coterie_test_support coterie_warnings coterie::${name} ${ARGN})
    coterie_add_test(libraries.${name} libraries ${program})
    coterie_module_needs(libraries ${program})
endfunction()

coterie_add_library_test(abseil)
coterie_add_library_test(grpc greeter_proto)
coterie_add_library_test(httplib)
coterie_add_library_test(pqxx)
coterie_add_library_test(protobuf values_proto)
if(TARGET libraries_httplib_tests)
    target_link_libraries(libraries_httplib_tests PRIVATE ${CMAKE_DL_LIBS})
endif()
if(TARGET libraries_abseil_tests)
    target_link_libraries(libraries_abseil_tests PRIVATE absl::flat_hash_map absl::flat_hash_set)
endif()

coterie_find_missing(missing coterie::httplib coterie::protobuf)
if(NOT missing)
    set(folders $<TARGET_PROPERTY:protobuf::libprotobuf,INTERFACE_INCLUDE_DIRECTORIES>
                $<TARGET_PROPERTY:${coterie_httplib},INTERFACE_INCLUDE_DIRECTORIES>
    )
    coterie_add_test(
        libraries.diagnostics libraries ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/diagnostics.py
        --compiler ${CMAKE_CXX_COMPILER} --folder ${CMAKE_CURRENT_SOURCE_DIR}/libraries/diagnostics
        -- -std=c++${CMAKE_CXX_STANDARD} "-I$<JOIN:${folders},$<SEMICOLON>-I>" COMMAND_EXPAND_LISTS
    )
else()
    coterie_skip_library_test(libraries diagnostics "${missing}")
endif()

if(TARGET quickstart_grpc_retry)
    coterie_add_test(libraries.grpc_retry libraries quickstart_grpc_retry)
    coterie_module_needs(libraries quickstart_grpc_retry)
elseif(COTERIE_BUILD_EXAMPLES)
    coterie_skip_library_test(libraries grpc_retry "${COTERIE_grpc_retry_MISSING}")
endif()

# What the releases stored is checked for each change, so this program belongs to `./dev check compat`.
if(TARGET coterie::protobuf)
    add_executable(compat_protobuf_tests compat/protobuf/protobuf_test.cpp)
    target_link_libraries(compat_protobuf_tests PRIVATE coterie_test_support coterie_warnings coterie::protobuf)
    coterie_add_test(compat.protobuf compat compat_protobuf_tests)
    coterie_module_needs(compat compat_protobuf_tests)
else()
    coterie_skip_library_test(compat protobuf coterie::protobuf)
endif()
