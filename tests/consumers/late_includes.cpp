// SPDX-License-Identifier: BSL-1.0

// A program may use a class template before it includes the header of that class's friend. clang 16 then refuses the
// friend's definition if it has constraints and was first declared as a friend. The step `floor` compiles this file.

#include <string>
#include <type_traits>

#include <coterie/causality/version_vector.hpp>
#include <coterie/replication/coordinator.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/replica.hpp>

using namespace coterie;
using stored_number = replication::last_writer_wins<int>;

// The trait instantiates each class.
static_assert(std::is_destructible_v<causality::version_vector<int>>);
static_assert(std::is_destructible_v<replication::coordinator<std::string, stored_number>>);
static_assert(std::is_destructible_v<replication::replica<std::string, stored_number>>);

#include <coterie/causality/vector_clock.hpp>
#include <coterie/replication/replicated_map.hpp>

static_assert(std::is_destructible_v<causality::vector_clock<int>>);
static_assert(std::is_destructible_v<replication::replicated_map<std::string, stored_number>>);

#include <coterie/replication/clustered_map.hpp>

static_assert(std::is_destructible_v<replication::clustered_map<std::string, stored_number>>);
