# SPDX-License-Identifier: BSL-1.0
#
# The example programs against the releases: flags, command lines, folders of kv, and a rolling upgrade of kv.

# coterie_add_tool_test(<name> <labels>): runs compat/<name>_test.py.
function(coterie_add_tool_test name labels)
    set(left_out)
    file(GLOB programs RELATIVE ${PROJECT_SOURCE_DIR}/examples ${PROJECT_SOURCE_DIR}/examples/*)
    foreach(program IN LISTS programs)
        if(COTERIE_${program}_MISSING)
            string(APPEND left_out " ${program}")
        endif()
    endforeach()
    coterie_add_test(
        compat.${name} "${labels}" ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/support/run_unittest.py
        ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/${name}_test.py
    )
    set_property(
        TEST compat.${name}
        PROPERTY ENVIRONMENT "COTERIE_EXAMPLES=${COTERIE_EXAMPLES_DIR}" "COTERIE_LEFT_OUT=${left_out}"
                 "COTERIE_RELEASE_BUILDS=${CMAKE_CURRENT_BINARY_DIR}/releases"
    )
endfunction()

coterie_module_needs(compat examples)
coterie_add_tool_test(tool_flags compat)
coterie_add_tool_test(tool_scripts compat)
if(TARGET example_kv)
    coterie_add_tool_test(kv_folders compat)
    coterie_add_tool_test(kv_upgrade "soak;upgrade")
    coterie_module_needs(upgrade example_kv example_coordinate)
else()
    coterie_skip_test(compat.kv_folders "${COTERIE_kv_MISSING}")
    coterie_leave_out("the test compat.kv_upgrade" "${COTERIE_kv_MISSING}")
    coterie_add_skipped(compat.kv_upgrade "soak;upgrade" "${reason}")
endif()
