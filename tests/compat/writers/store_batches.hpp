// SPDX-License-Identifier: BSL-1.0
#pragma once

// The batches with which the writers fill the store of a replica.

#include <string>

#include "compat/library_values.hpp"

namespace coterie::test::library {

/// Makes a `logged_store` write a snapshot with its next batch. It does that after a megabyte of records.
void put_ballast(auto& store) {
    store.put(1, "ballast", {.value = written(std::string(1 << 20, 'x'), 9)}).value();
    store.erase(1, "ballast").value();
}

void put_first_rows(auto& store) {
    for (const row& r : first_rows()) store.put(r.token, r.key, r.what).value();
    store.set_mark(1).value();
    store.commit().value();
    store.sync().value();
}

void put_later_rows(auto& store) {
    const row changed = later_rows()[1];
    store.put(changed.token, changed.key, changed.what).value();
    store.erase(7, "b").value();
    store.set_mark(wide).value();
    store.commit().value();
    store.sync().value();
}

}  // namespace coterie::test::library
