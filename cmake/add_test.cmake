# SPDX-License-Identifier: BSL-1.0
#
# How every CTest entry of the project is added: with labels, a timeout, and a skip that shows as one.

# A timeout ends a test that hangs and says nothing about speed, so it leaves room for a sanitizer on a busy machine.
set(COTERIE_TEST_TIMEOUT 1200)
set(COTERIE_SOAK_TIMEOUT 86400)
if(NOT "$ENV{COTERIE_TEST_TIMEOUT}" STREQUAL "")
    set(COTERIE_TEST_TIMEOUT $ENV{COTERIE_TEST_TIMEOUT})
    set(COTERIE_SOAK_TIMEOUT $ENV{COTERIE_TEST_TIMEOUT})
endif()
if(NOT COTERIE_TEST_TIMEOUT MATCHES "^[1-9][0-9]*$")
    message(FATAL_ERROR "COTERIE_TEST_TIMEOUT is ${COTERIE_TEST_TIMEOUT}; expected a whole number of seconds above 0")
endif()

# coterie_add_test(<name> <labels> <command>...): the command reports a skip as tests/support/skip.hpp does.
function(coterie_add_test name labels)
    set(only)
    set(timeout ${COTERIE_TEST_TIMEOUT})
    if("soak" IN_LIST labels)
        set(only CONFIGURATIONS soak)
        set(timeout ${COTERIE_SOAK_TIMEOUT})
    endif()
    add_test(NAME ${name} ${only} COMMAND ${ARGN})
    set_tests_properties(
        ${name} PROPERTIES LABELS "${labels}" TIMEOUT ${timeout} SKIP_RETURN_CODE 77
                           SKIP_REGULAR_EXPRESSION "\nNo tests ran\n"
    )
endfunction()

# coterie_add_skipped(<name> <labels> <reason>): an entry in place of tests that cannot run here.
function(coterie_add_skipped name labels reason)
    coterie_add_test(${name} "${labels}" ${CMAKE_COMMAND} -E echo "SKIPPED: ${reason}")
    set_tests_properties(${name} PROPERTIES SKIP_REGULAR_EXPRESSION SKIPPED)
endfunction()
