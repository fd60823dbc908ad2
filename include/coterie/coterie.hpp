// SPDX-License-Identifier: BSL-1.0
#pragma once

// The modules id, causality, crdt, quorum and retry, and most of core. It leaves out what only hosts need, such as
// core/host.hpp and core/record_log.hpp. Including just what you use compiles faster.

#include <coterie/causality.hpp>
#include <coterie/core/any_environment.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/filtered_clock.hpp>
#include <coterie/core/fork.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/hashable.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/os_entropy.hpp>
#include <coterie/core/printable.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/core/status_text.hpp>
#include <coterie/core/system_environment.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt.hpp>
#include <coterie/id.hpp>
#include <coterie/quorum.hpp>
#include <coterie/retry.hpp>
#include <coterie/version.hpp>
