# SPDX-License-Identifier: BSL-1.0
#
# What cpack makes: libcoterie-dev and coterie-tools for Debian, and one tarball of both.

set(CPACK_GENERATOR TGZ)
if(EXISTS /etc/debian_version)
    list(APPEND CPACK_GENERATOR DEB)
endif()
# Fetched libraries have components of their own, which stay out.
set(CPACK_COMPONENTS_ALL headers)
if(COTERIE_BUILD_EXAMPLES)
    list(APPEND CPACK_COMPONENTS_ALL tools)
endif()
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_LIST_DIR}/package_options.cmake)
set(CPACK_PACKAGE_CONTACT "The coterie project")
set(CPACK_PACKAGE_FILE_NAME coterie-${PROJECT_VERSION})
set(CPACK_RESOURCE_FILE_LICENSE ${PROJECT_SOURCE_DIR}/LICENSE)

set(CPACK_ARCHIVE_COMPONENT_INSTALL ON)

set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_HEADERS_PACKAGE_NAME libcoterie-dev)
set(CPACK_DEBIAN_HEADERS_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_HEADERS_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_HEADERS_DESCRIPTION "The headers, with their CMake package and their pkg-config file.")
set(CPACK_DEBIAN_TOOLS_PACKAGE_NAME coterie-tools)
set(CPACK_DEBIAN_TOOLS_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_TOOLS_DESCRIPTION "The programs coterie-id, coterie-quorum, coterie-kv and others.")

include(CPack)
