// SPDX-License-Identifier: BSL-1.0

#include "replication/map_cluster.hpp"

COTERIE_TEST_STORES(, coterie::test::text)
COTERIE_TEST_STORES(, coterie::test::texts)
