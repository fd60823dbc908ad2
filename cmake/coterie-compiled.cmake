# SPDX-License-Identifier: BSL-1.0
#
# coterie::compiled and coterie::compiled_cxx23: the headers, with their heavy parts compiled once. The consumer's own
# build makes the library, so that it has the consumer's compiler and flags, and the package needs no binary.
# The library's types differ between the standards, so each has a target.
# Read by the build and by the installed package.

function(coterie_add_compiled name standard)
    get_property(languages GLOBAL PROPERTY ENABLED_LANGUAGES)
    if(TARGET coterie_${name} OR NOT "CXX" IN_LIST languages)
        return()
    endif()
    add_library(coterie_${name} STATIC EXCLUDE_FROM_ALL ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/compiled.cpp)
    # Unlike an alias, an imported target can be a dependency of a library that the consumer exports.
    add_library(coterie::${name} INTERFACE IMPORTED GLOBAL)
    target_link_libraries(coterie::${name} INTERFACE coterie_${name})
    # The headers would otherwise count as the system's, which hides their warnings from the project's own tests.
    set_target_properties(coterie::${name} PROPERTIES SYSTEM OFF)
    target_link_libraries(coterie_${name} PUBLIC coterie::coterie)
    target_compile_features(coterie_${name} PUBLIC cxx_std_${standard})
    target_compile_definitions(coterie_${name} PUBLIC COTERIE_SEPARATE_COMPILATION)
    # A shared library may link it too. The first flag keeps its functions inlinable all the same, and the second lets
    # the linker drop those that a program does not use.
    set_target_properties(coterie_${name} PROPERTIES POSITION_INDEPENDENT_CODE ON EXPORT_COMPILE_COMMANDS OFF)
    if(CMAKE_CXX_COMPILER_ID MATCHES "GNU|Clang" AND CMAKE_EXECUTABLE_FORMAT STREQUAL "ELF")
        target_compile_options(coterie_${name} PRIVATE -fno-semantic-interposition -ffunction-sections)
    endif()
endfunction()

coterie_add_compiled(compiled 20)
coterie_add_compiled(compiled_cxx23 23)
