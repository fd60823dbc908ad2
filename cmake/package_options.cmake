# SPDX-License-Identifier: BSL-1.0
#
# cpack reads this once for each generator.

if(CPACK_GENERATOR STREQUAL "TGZ")
    set(CPACK_COMPONENTS_GROUPING ALL_COMPONENTS_IN_ONE)
    set(CPACK_COMPONENT_INCLUDE_TOPLEVEL_DIRECTORY ON)
endif()
