// SPDX-License-Identifier: BSL-1.0
// The addresses that a host of each release has saved. writers/files.cpp wrote them.

#include <coterie/adapt/detail/asio/address_file.hpp>

#include "compat/address_sample.hpp"
#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test::library;

TEST_CASE("the saved addresses of each release count for the same options, and keep their bytes") {
    for (const auto& folder : since_0_3("files")) {
        CAPTURE(folder);
        const auto file = adapt::detail::address_file::from_bytes(
                              adapt::detail::address_file::read_bytes(folder).value())
                              .value();
        CHECK(file.addresses == saved_addresses().addresses);
        CHECK(file.counts_for(options_of_saved_addresses(), false));
        CHECK(saved_addresses().to_bytes() == bytes_of(content_of(folder / ".addresses")));
    }
}
