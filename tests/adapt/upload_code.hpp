// SPDX-License-Identifier: BSL-1.0
#pragma once

// The status code of a C library, in which 0 is the success, with its retry::result_traits.

#include <cstdint>

#include <coterie/retry/error.hpp>
#include <coterie/retry/result_traits.hpp>

namespace coterie::test {

enum upload_code : std::uint8_t {
    upload_ok,
    upload_no_connection
};

}  // namespace coterie::test

template <>
struct coterie::retry::result_traits<coterie::test::upload_code> {
    static bool is_ok(test::upload_code code) { return code == test::upload_ok; }
    static failure classify(test::upload_code /*code*/) { return error_class::transient; }
    static test::upload_code refused(gate_kind /*by*/) { return test::upload_no_connection; }
};
