# SPDX-License-Identifier: BSL-1.0
#
# The example programs against the releases: marks of id, folders of kv, and a rolling upgrade of kv.

# coterie_add_tool_test(<name> <labels>): runs compat/<name>_test.py.
function(coterie_add_tool_test name labels)
    coterie_add_test(
        compat.${name} "${labels}" ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/support/run_unittest.py
        ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/${name}_test.py
    )
    set_property(
        TEST compat.${name}
        PROPERTY ENVIRONMENT "COTERIE_EXAMPLES=${COTERIE_EXAMPLES_DIR}" "COTERIE_RELEASE_BUILDS=${CMAKE_CURRENT_BINARY_DIR}/releases"
    )
endfunction()

coterie_module_needs(compat example_id)
coterie_add_tool_test(id_marks compat)
if(TARGET example_kv)
    coterie_module_needs(compat example_kv example_coordinate)
    coterie_add_tool_test(kv_folders compat)
    coterie_add_tool_test(kv_upgrade "soak;upgrade")
    coterie_module_needs(upgrade example_kv example_coordinate)
else()
    coterie_skip_test(compat.kv_folders "${COTERIE_kv_MISSING}")
    coterie_leave_out("the test compat.kv_upgrade" "${COTERIE_kv_MISSING}")
    coterie_add_skipped(compat.kv_upgrade "soak;upgrade" "${reason}")
endif()
