# SPDX-License-Identifier: BSL-1.0
#
# The headers as a subproject. tools/header_rules.py checks that the version is that of version.hpp.

project('coterie', version: '0.6.0', license: 'BSL-1.0', meson_version: '>=1.0')

coterie_dep = declare_dependency(include_directories: 'include')
meson.override_dependency('coterie', coterie_dep)
