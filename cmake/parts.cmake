# SPDX-License-Identifier: BSL-1.0
#
# Decides which parts beside the headers are built. Afterwards each COTERIE_BUILD_<part> that is true has its libraries.

# coterie_part_needs(<part> <target>...): without one of the targets, a part that is AUTO is left out, and one that was
# turned on is an error.
function(coterie_part_needs part)
    set(option COTERIE_BUILD_${part})
    coterie_find_missing(missing ${ARGN})
    if(NOT ${option} OR NOT missing)
        return()
    endif()
    string(TOUPPER ${${option}} choice)
    if(choice STREQUAL "AUTO")
        string(TOLOWER "the ${part}" what)
        coterie_leave_out("${what}" "${missing}")
        # The cache keeps AUTO, so the part returns once its libraries are installed.
        set(${option} OFF PARENT_SCOPE)
        return()
    endif()
    coterie_describe_missing(reason "${missing}")
    message(FATAL_ERROR "${option} is on, but ${reason}. Install what is missing, or pass -D${option}=OFF. "
                        "With -DCOTERIE_FETCH_DEPS=ON, CMake fetches fmt, xxHash, nlohmann-json, CLI11 and Catch2."
    )
endfunction()

coterie_part_needs(EXAMPLES coterie::fmt coterie::xxhash coterie::json CLI11::CLI11)
coterie_part_needs(TESTS coterie::fmt coterie::xxhash coterie::json Catch2::Catch2 Python3::Interpreter)
coterie_part_needs(BENCHMARKS coterie::fmt coterie::xxhash benchmark::benchmark_main Python3::Interpreter)
coterie_part_needs(FUZZERS coterie::json Python3::Interpreter)
if(CMAKE_CROSSCOMPILING)
    coterie_part_needs(CHECKS Python3::Interpreter)
else()
    coterie_part_needs(CHECKS coterie::fmt coterie::xxhash coterie::json Python3::Interpreter)
endif()
