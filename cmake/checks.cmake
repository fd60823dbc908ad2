# SPDX-License-Identifier: BSL-1.0
#
# The checks beside the tests, as targets and as tests with the label `check`. Headers are found by
# glob: a new one is covered without an edit. Those with the label `sources` run for every change.

set(tools ${PROJECT_SOURCE_DIR}/tools)
set(single ${PROJECT_BINARY_DIR}/single_include/coterie.hpp)

# What calls the compiler and the tools by itself uses these flags.
set(flags -std=c++23 -I${PROJECT_SOURCE_DIR}/include)
set(libraries coterie::xxhash)
if(CMAKE_CROSSCOMPILING)
    list(APPEND flags --target=${CMAKE_CXX_COMPILER_TARGET})
else()
    list(APPEND flags -DFMT_HEADER_ONLY=1 -DASIO_STANDALONE ${httplib_CFLAGS})
    list(APPEND libraries fmt::fmt)
endif()
foreach(library IN LISTS libraries)
    get_target_property(folders ${library} INTERFACE_INCLUDE_DIRECTORIES)
    list(FILTER folders EXCLUDE REGEX "INSTALL_INTERFACE")
    list(REMOVE_ITEM folders ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES})
    list(TRANSFORM folders PREPEND -isystem)
    list(APPEND flags ${folders})
endforeach()
get_target_property(warnings coterie_warnings INTERFACE_COMPILE_OPTIONS)

# Only the adapters of libraries that throw may need exceptions and run-time type information.
set(throwing "/adapt/(detail/)?(asio|crdt_json|host_thread|json|pqxx|retry_|retry/caught|server_link|store_thread)")
set(bare -fno-exceptions -fno-rtti)

# coterie_compile_headers(<name> <headers> <option>...): a target that compiles them as one unit.
function(coterie_compile_headers name files)
    list(TRANSFORM files REPLACE "^include/(.+)" "#include <\\1>\n")
    list(JOIN files "" includes)
    set(unit ${PROJECT_BINARY_DIR}/generated/${name}.cpp)
    file(CONFIGURE OUTPUT ${unit} CONTENT "${includes}")
    add_library(${name} OBJECT ${unit})
    target_compile_options(${name} PRIVATE -O0 ${ARGN})
    target_link_libraries(${name} PRIVATE coterie::coterie coterie_warnings)
endfunction()

if(CMAKE_CROSSCOMPILING)
    # wasm32-wasi has no threads, and what adapt/ ties to is not installed for it.
    file(GLOB rooms RELATIVE ${PROJECT_SOURCE_DIR}/include/coterie CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/coterie/*.hpp)
    list(REMOVE_ITEM rooms sim.hpp)
    list(TRANSFORM rooms REPLACE "\\.hpp$" "")
    list(TRANSFORM rooms TOUPPER)
    list(TRANSFORM rooms PREPEND -DCOTERIE_WITH_)
    set(wasm_headers ${header_paths})
    list(FILTER wasm_headers EXCLUDE REGEX "/(adapt/|sim/(explore|test|trial|detail/(fault_mix|run_watch|test_))|sim\\.hpp)")
    coterie_compile_headers(wasm_headers "${wasm_headers}" ${flags} ${bare})
    add_custom_target(
        single_header ALL
        COMMAND ${Python3_EXECUTABLE} ${tools}/amalgamate.py --output ${single}
        COMMAND ${CMAKE_CXX_COMPILER} ${flags} -fsyntax-only -DCOTERIE_SINGLE_INCLUDE_ONLY ${rooms} -x c++ -include
                ${single} /dev/null
        COMMENT "The single header, for wasm32-wasi"
        USES_TERMINAL VERBATIM
    )
    return()
endif()

if(NOT TARGET coterie::sodium)
    message(FATAL_ERROR "libsodium was not found by pkg-config: the checks compile every header. Install libsodium")
endif()
if(NOT TARGET coterie::sqlite)
    message(FATAL_ERROR "SQLite was not found by pkg-config: the checks compile every header. Install libsqlite3-dev")
endif()
if(NOT TARGET coterie::tls)
    message(FATAL_ERROR "OpenSSL 3 was not found by pkg-config: the checks compile every header. Install libssl-dev")
endif()
if(NOT TARGET coterie::asio)
    message(FATAL_ERROR "Asio was not found: the checks compile every header. Install Asio, which Debian calls libasio-dev")
endif()

if(NOT TARGET coterie::etcd)
    message(FATAL_ERROR "cpp-httplib was not found: the checks compile every header. Install libcpp-httplib-dev")
endif()

if(NOT TARGET coterie::zookeeper)
    message(FATAL_ERROR "libzookeeper_mt was not found: the checks compile every header. Install libzookeeper-mt-dev")
endif()

set(large_libraries coterie::abseil coterie::grpc coterie::pqxx coterie::protobuf)
coterie_find_missing(missing ${large_libraries} greeter_proto values_proto)
if(missing)
    coterie_leave_out("the checks" "${missing}")
    message(FATAL_ERROR "${reason}: the checks compile every header")
endif()

# A unit that includes every header, linked twice into one program: what is defined in it must be inline.
# error_code.hpp comes last, which fails if another header has asked std::is_error_code_enum about an error.
set(ordered ${header_paths})
list(REMOVE_ITEM ordered include/coterie/adapt/error_code.hpp)
list(APPEND ordered include/coterie/adapt/error_code.hpp)
coterie_compile_headers(every_header "${ordered}")
set(twice ${PROJECT_BINARY_DIR}/generated/linked_twice)
file(CONFIGURE OUTPUT ${twice}/main.cpp CONTENT "int main() {}\n")
target_link_libraries(
    every_header PRIVATE coterie::asio coterie::etcd coterie::fmt coterie::sodium coterie::sqlite coterie::xxhash
                         coterie::tls coterie::zookeeper ${large_libraries}
)
set(copy ${twice}/every_header_again${CMAKE_CXX_OUTPUT_EXTENSION})
add_custom_command(
    OUTPUT ${copy}
    COMMAND ${CMAKE_COMMAND} -E copy $<TARGET_OBJECTS:every_header> ${copy}
    DEPENDS every_header $<TARGET_OBJECTS:every_header>
    VERBATIM
)
add_executable(headers_linked_twice ${twice}/main.cpp $<TARGET_OBJECTS:every_header> ${copy})
target_link_libraries(
    headers_linked_twice PRIVATE coterie::asio coterie::etcd coterie::fmt coterie::sodium coterie::sqlite coterie::xxhash
                                 coterie::tls coterie::zookeeper ${large_libraries}
)
coterie_add_test(headers.linked_twice check headers_linked_twice)

set(plain_headers ${header_paths})
list(FILTER plain_headers EXCLUDE REGEX ${throwing})
coterie_compile_headers(plain_headers "${plain_headers}" ${flags} ${bare})

# This target is never built. It puts each header into compile_commands.json, as a main file for clang-tidy.
add_library(each_header OBJECT EXCLUDE_FROM_ALL ${header_paths})
target_link_libraries(each_header PRIVATE coterie::coterie)
target_compile_options(each_header PRIVATE ${flags} ${warnings} -Wno-pragma-once-outside-header)
set_source_files_properties(${header_paths} PROPERTIES LANGUAGE CXX)
set_source_files_properties(${plain_headers} PROPERTIES COMPILE_OPTIONS "${bare}")

# Most checks run on all headers in one unit. Version 22 skips the system headers, which take most of the time of version 19.
find_program(LINT_CLANG_TIDY clang-tidy-22)
find_program(RUN_CLANG_TIDY run-clang-tidy-19)
mark_as_advanced(LINT_CLANG_TIDY RUN_CLANG_TIDY)
set(tidy_options -quiet -p ${PROJECT_BINARY_DIR} -config-file ${PROJECT_SOURCE_DIR}/.clang-tidy)
set(header_config ${PROJECT_BINARY_DIR}/generated/headers.clang-tidy)
set(config_parts ${PROJECT_SOURCE_DIR}/.clang-tidy ${PROJECT_SOURCE_DIR}/cmake/nodiscard.clang-tidy)
add_custom_target(
    tidy
    COMMAND ${CMAKE_COMMAND} -E cat ${config_parts} > ${header_config}
    COMMAND ${LINT_CLANG_TIDY} -quiet -p ${PROJECT_BINARY_DIR} -config-file ${header_config} --experimental-custom-checks
            -checks=-misc-include-cleaner,misc-definitions-in-headers,custom-*
            -header-filter=/include/coterie/ ${PROJECT_BINARY_DIR}/generated/every_header.cpp
    # Only C++20 has the stand-in for std::expected. Its tests instantiate it, and the step lint checks their own lines.
    COMMAND ${LINT_CLANG_TIDY} -quiet -config-file ${PROJECT_SOURCE_DIR}/.clang-tidy -checks=misc-definitions-in-headers
            "-line-filter=[{\"name\":\".hpp\"}]"
            -header-filter=/include/coterie/ ${PROJECT_SOURCE_DIR}/tests/core/expected_test.cpp
            -- ${flags} ${warnings} -std=c++20 -I${PROJECT_SOURCE_DIR}/tests
    VERBATIM
)

# This is the one place where each header is compiled alone: for clang's errors and warnings, and for the checks that look
# only at the main file. The header of a whole module includes what it does not use.
set(basic_checks -*,clang-diagnostic-*,bugprone-suspicious-include)
set(main_file_checks misc-include-cleaner,misc-unused-alias-decls,misc-unused-using-decls,readability-redundant-preprocessor)
add_custom_target(
    tidy_each_header
    COMMAND ${RUN_CLANG_TIDY} ${tidy_options} -checks=${basic_checks},${main_file_checks} "/include/coterie/[a-z]+/"
    COMMAND ${RUN_CLANG_TIDY} ${tidy_options} -checks=${basic_checks} "/include/coterie/[a-z]+\\.hpp"
    USES_TERMINAL VERBATIM
)

set(lint ${Python3_EXECUTABLE} ${tools}/lint.py --clang-tidy ${LINT_CLANG_TIDY})
set(lint_flags ${flags} ${warnings} -isystem${COTERIE_PROTO_DIR})
add_custom_target(
    lint
    COMMAND ${lint} -- ${lint_flags}
    COMMENT "clang-tidy, flake8, mypy and shellcheck over the new files"
    USES_TERMINAL VERBATIM
)
add_custom_target(lint_each_file COMMAND ${lint} --alone -- ${lint_flags} USES_TERMINAL VERBATIM)
add_dependencies(lint protos)
add_dependencies(lint_each_file protos)

# coterie_add_check(<name> <command>...)
function(coterie_add_check name)
    coterie_add_test(${name} check ${ARGN})
    set_tests_properties(${name} PROPERTIES WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
endfunction()

coterie_add_check(header.rules ${Python3_EXECUTABLE} ${tools}/header_rules.py)
coterie_add_check(links ${Python3_EXECUTABLE} ${tools}/links.py)
coterie_add_check(raft_rules ${Python3_EXECUTABLE} ${tools}/raft_rules.py)
coterie_add_check(guarantees ${Python3_EXECUTABLE} ${tools}/guarantees.py)
coterie_add_check(error_table ${Python3_EXECUTABLE} ${tools}/error_table.py)
coterie_add_check(single_include ${Python3_EXECUTABLE} ${tools}/amalgamate.py --output ${single})
coterie_add_check(diagnostics ${Python3_EXECUTABLE} ${tools}/diagnostics.py --compiler ${CMAKE_CXX_COMPILER})
coterie_add_check(format ${Python3_EXECUTABLE} ${tools}/format.py --check)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # Each program of the docs is one file. GCC compiles it a quarter faster when it knows that.
    set(one_file -fwhole-program)
endif()
get_directory_property(link_options LINK_OPTIONS)
# Asio 1.22 does not detect the coroutines of clang, and another program of the unit may include it first.
set(snippet_options --compiler ${CMAKE_CXX_COMPILER} --link sodium --link sqlite3 --link cpp-httplib --link ssl --link crypto
                    --link zookeeper_mt -- ${flags} ${warnings} -Werror -DASIO_HAS_CO_AWAIT ${one_file} ${link_options}
)
coterie_add_check(snippets ${Python3_EXECUTABLE} ${tools}/snippets.py ${snippet_options})
coterie_add_check(snippets.cxx20 ${Python3_EXECUTABLE} ${tools}/snippets.py ${snippet_options} -std=c++20)
coterie_add_check(snippets.alone ${Python3_EXECUTABLE} ${tools}/snippets.py --alone ${snippet_options})

# The benchmarks take long to optimise, so only their syntax is checked.
file(GLOB benchmarks CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} benchmarks/*/*_bench.cpp)
file(GLOB benchmark_programs CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} benchmarks/*/*.cpp)
list(REMOVE_ITEM benchmark_programs ${benchmarks})
# This one replaces operator new, which no namespace can enclose.
set_source_files_properties(benchmarks/crdt/counter_bench.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
coterie_units(units benchmarks NAMESPACES SOURCES ${benchmarks})
coterie_add_check(
    benchmarks.syntax ${CMAKE_CXX_COMPILER} ${flags} ${warnings} -Werror -fsyntax-only -I. -Ibenchmarks -Itests
    -DCOTERIE_HAS_SODIUM -DTHREADED ${units} ${benchmark_programs}
)

# The checked containers of libstdc++ 12 are no literal types, so a constexpr function cannot use them.
set(debug_mode ${CMAKE_CXX_COMPILER} ${flags} ${warnings} -Werror -D_GLIBCXX_DEBUG)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    foreach(standard IN ITEMS 20 23)
        coterie_add_check(
            debug_containers.cxx${standard} ${debug_mode} -std=c++${standard} -fsyntax-only
            ${PROJECT_BINARY_DIR}/generated/every_header.cpp
        )
    endforeach()
endif()
set(debug_program ${PROJECT_BINARY_DIR}/debug_containers)
coterie_add_check(debug_containers.build ${debug_mode} -std=c++20 tests/consumers/debug_containers.cpp -o ${debug_program})
coterie_add_check(debug_containers.run ${debug_program})
set_tests_properties(debug_containers.build PROPERTIES FIXTURES_SETUP debug_program)
set_tests_properties(debug_containers.run PROPERTIES FIXTURES_REQUIRED debug_program)

set_property(
    TEST header.rules links raft_rules guarantees error_table single_include diagnostics format snippets benchmarks.syntax
         debug_containers.build debug_containers.run
    APPEND PROPERTY LABELS sources
)
# These two take longest, so they start first.
set_tests_properties(snippets benchmarks.syntax PROPERTIES COST 100)

coterie_add_check(
    must_fail ${Python3_EXECUTABLE} ${tools}/must_fail.py --compiler ${CMAKE_CXX_COMPILER} -- ${flags} ${warnings}
)
set_tests_properties(snippets.alone must_fail PROPERTIES PROCESSORS 2)

# The tests of the tools themselves.
file(GLOB tests CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/tools/*_test.py)
foreach(test IN LISTS tests)
    cmake_path(GET test STEM name)
    string(REGEX REPLACE "_test$" "" name tools.${name})
    coterie_add_check(${name} ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/support/run_unittest.py ${test})
    set_tests_properties(${name} PROPERTIES ENVIRONMENT COTERIE_COMPILER=${CMAKE_CXX_COMPILER})
endforeach()

# The four ways to use the library from another project.
set(consumers ${PROJECT_SOURCE_DIR}/tests/consumers)
set(built ${PROJECT_BINARY_DIR}/consumers)
set(prefix ${built}/prefix)
function(coterie_add_cmake_consumer name)
    coterie_add_check(
        consumer.${name}
        ${CMAKE_CTEST_COMMAND}
        --build-and-test ${consumers}/${name} ${built}/${name}
        --build-generator ${CMAKE_GENERATOR}
        --build-options -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}
                        -DCMAKE_CXX_COMPILER_LAUNCHER=${CMAKE_CXX_COMPILER_LAUNCHER} ${ARGN}
        --test-command ${CMAKE_CTEST_COMMAND} --output-on-failure
    )
endfunction()

# coterie_add_plain_consumer(<name> <flags for the shell>): the compiler alone, without CMake. It fails where the shell
# cannot find the flags.
function(coterie_add_plain_consumer name flags)
    set(compile "'${CMAKE_CXX_COMPILER}' -std=c++23 $flags -c '${consumers}/plain.cpp'")
    if(CMAKE_CXX_COMPILER_LAUNCHER)
        set(compile "'${CMAKE_CXX_COMPILER_LAUNCHER}' ${compile}")
    endif()
    set(program ${built}/${name})
    coterie_add_check(
        consumer.${name}
        sh -c "flags=\"${flags}\" && ${compile} -o '${program}.o' && '${CMAKE_CXX_COMPILER}' '${program}.o' -o '${program}' && '${program}'"
    )
endfunction()

coterie_add_check(consumer.install ${CMAKE_COMMAND} --install ${PROJECT_BINARY_DIR} --prefix ${prefix})
set_tests_properties(consumer.install PROPERTIES FIXTURES_SETUP installed)

coterie_add_cmake_consumer(find_package -DCMAKE_PREFIX_PATH=${prefix} -DXXHASH_INCLUDE_DIR=${XXHASH_INCLUDE_DIR})
coterie_add_cmake_consumer(fetch_content -DFETCHCONTENT_SOURCE_DIR_COTERIE=${PROJECT_SOURCE_DIR})
coterie_add_plain_consumer(include_only "-I include")
find_package(PkgConfig QUIET)
if(PKG_CONFIG_FOUND)
    coterie_add_plain_consumer(pkg_config "$('${PKG_CONFIG_EXECUTABLE}' --cflags coterie)")
    set_tests_properties(
        consumer.pkg_config PROPERTIES ENVIRONMENT PKG_CONFIG_PATH=${prefix}/share/pkgconfig FIXTURES_REQUIRED
                                       installed
    )
else()
    message(STATUS "pkg-config was not found: leaving out the check of coterie.pc")
endif()
set_tests_properties(consumer.find_package PROPERTIES FIXTURES_REQUIRED installed)
file(MAKE_DIRECTORY ${built})

# The manual's first steps. Hiding each library in turn takes a minute, so that class runs only nightly.
foreach(class IN ITEMS BareMachine FetchedFromGit OneLibraryMissing)
    coterie_add_check(
        first_steps.${class} ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/support/run_unittest.py
        ${consumers}/first_steps_test.py ${class}
    )
    set_tests_properties(first_steps.${class} PROPERTIES ENVIRONMENT COTERIE_COMPILER=${CMAKE_CXX_COMPILER})
endforeach()
set_property(TEST first_steps.BareMachine first_steps.FetchedFromGit APPEND PROPERTY LABELS sources)

# The README's programs and the quickstart programs, in both language modes. The first also compiles every header.
foreach(way IN ITEMS include_cxx20 include_cxx23 installed_cxx20 installed_cxx23 fetched_cxx20 fetched_cxx23)
    coterie_add_check(
        consumer.${way} ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/support/run_unittest.py
        ${consumers}/programs_test.py Programs.test_${way}
    )
    set_tests_properties(consumer.${way} PROPERTIES ENVIRONMENT COTERIE_COMPILER=${CMAKE_CXX_COMPILER} COST 50)
endforeach()
set_property(TEST consumer.include_cxx20 APPEND PROPERTY LABELS sources)
