// SPDX-License-Identifier: BSL-1.0
#include "consensus/extern_protocol/counter.hpp"

#include <coterie/consensus/replicated.hpp>
#include <coterie/core/host.hpp>

template class coterie::consensus::basic_replicated<counter>;
template class coterie::hosted<coterie::consensus::replicated<counter>>;
