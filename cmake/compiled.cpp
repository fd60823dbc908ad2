// SPDX-License-Identifier: BSL-1.0
// The one source file of the targets coterie::compiled and coterie::compiled_cxx23.
#include <coterie/compiled.hpp>  // IWYU pragma: keep
