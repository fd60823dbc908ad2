# SPDX-License-Identifier: BSL-1.0

include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

set(package_dir ${CMAKE_INSTALL_DATADIR}/cmake/coterie)

install(TARGETS coterie EXPORT coterie-targets FILE_SET HEADERS)
install(EXPORT coterie-targets NAMESPACE coterie:: DESTINATION ${package_dir})

configure_package_config_file(cmake/coterie-config.cmake.in coterie-config.cmake INSTALL_DESTINATION ${package_dir})
# A program written against a release keeps working, and so must its find_package(coterie 0.1).
write_basic_package_version_file(coterie-config-version.cmake COMPATIBILITY AnyNewerVersion ARCH_INDEPENDENT)
install(
    FILES ${CMAKE_CURRENT_BINARY_DIR}/coterie-config.cmake
          ${CMAKE_CURRENT_BINARY_DIR}/coterie-config-version.cmake
          cmake/coterie-components.cmake
    DESTINATION ${package_dir}
)

configure_file(cmake/coterie.pc.in coterie.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/coterie.pc DESTINATION ${CMAKE_INSTALL_DATADIR}/pkgconfig)

# What debuggers need to print the library's types: docs/debugging.md.
install(FILES tools/debugger/coterie_gdb.py tools/debugger/coterie.natvis
        DESTINATION ${CMAKE_INSTALL_DATADIR}/coterie/debugger
)
