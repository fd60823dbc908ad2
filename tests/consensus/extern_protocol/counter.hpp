// SPDX-License-Identifier: BSL-1.0
#pragma once

// A protocol that is instantiated in one file, as docs/install.md shows.

#include <coterie/consensus/replicated.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>

struct counter {
    using command = int;
    using answer = int;

    answer apply(const command& amount) { return count += amount; }

    int count = 0;
    COTERIE_FIELDS(count)
};

extern template class coterie::consensus::basic_replicated<counter>;
extern template class coterie::hosted<coterie::consensus::replicated<counter>>;
