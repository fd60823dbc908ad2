// SPDX-License-Identifier: BSL-1.0

#include "replication/small_store.hpp"

COTERIE_TEST_STORES(, coterie::test::text)
COTERIE_TEST_STORES(, coterie::test::texts)
