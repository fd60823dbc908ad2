// SPDX-License-Identifier: BSL-1.0
#pragma once

// Everything in id/: UUIDs, ULIDs and Snowflake ids.

#include <coterie/id/bits128.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/generate.hpp>
#include <coterie/id/generate_at.hpp>
#include <coterie/id/layout.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/monotonic_options.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/ulid_generator.hpp>
#include <coterie/id/uuid.hpp>
#include <coterie/id/uuid_v5.hpp>
#include <coterie/id/uuid_v7_generator.hpp>
