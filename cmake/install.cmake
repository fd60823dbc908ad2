# SPDX-License-Identifier: BSL-1.0
#
# Two components: `headers`, with the CMake package, and `tools`, the example programs that have been built.

include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

set(package_dir ${CMAKE_INSTALL_DATADIR}/cmake/coterie)

install(TARGETS coterie EXPORT coterie-targets FILE_SET HEADERS COMPONENT headers)
install(EXPORT coterie-targets NAMESPACE coterie:: DESTINATION ${package_dir} COMPONENT headers)

configure_package_config_file(cmake/coterie-config.cmake.in coterie-config.cmake INSTALL_DESTINATION ${package_dir})
# A new minor version may need upgrade steps.
write_basic_package_version_file(coterie-config-version.cmake COMPATIBILITY SameMinorVersion ARCH_INDEPENDENT)
install(
    FILES ${CMAKE_CURRENT_BINARY_DIR}/coterie-config.cmake
          ${CMAKE_CURRENT_BINARY_DIR}/coterie-config-version.cmake
          cmake/compiled.cpp
          cmake/coterie-compiled.cmake
          cmake/coterie-components.cmake
          cmake/coterie-find.cmake
    DESTINATION ${package_dir}
    COMPONENT headers
)

configure_file(cmake/coterie.pc.in coterie.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/coterie.pc DESTINATION ${CMAKE_INSTALL_DATADIR}/pkgconfig COMPONENT headers)

# What debuggers need to print the library's types: docs/install.md.
install(FILES tools/debugger/coterie_gdb.py tools/debugger/coterie.natvis
        DESTINATION ${CMAKE_INSTALL_DATADIR}/coterie/debugger COMPONENT headers
)
install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/coterie COMPONENT headers)

# The names get a prefix, since `id` is a command of the system. Who wants only the headers need not build the tools.
if(COTERIE_BUILD_EXAMPLES)
    get_target_property(programs examples MANUALLY_ADDED_DEPENDENCIES)
    foreach(program IN LISTS programs)
        string(REPLACE example_ coterie- name ${program})
        install(
            PROGRAMS $<TARGET_FILE:${program}>
            TYPE BIN RENAME ${name}${CMAKE_EXECUTABLE_SUFFIX}
            COMPONENT tools OPTIONAL
        )
        # Only someone who asks for the tools misses one.
        install(CODE "if(CMAKE_INSTALL_COMPONENT AND NOT EXISTS \"$<TARGET_FILE:${program}>\")
                          message(STATUS \"Not built, so not installed: ${name}\")
                      endif()" COMPONENT tools)
    endforeach()
    install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/coterie-tools COMPONENT tools)
endif()

if(PROJECT_IS_TOP_LEVEL)
    include(${CMAKE_CURRENT_LIST_DIR}/package.cmake)
endif()
