// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the clients of `kv load` ask for, and what became of it.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <coterie/core/clock.hpp>

namespace kv {

/// What a key of a load holds.
enum class load_type : std::uint8_t {
    text,
    lock,  ///< a text that is set where there is none, and deleted
    number,
    set,
};
/// Their names, in that order.
inline constexpr const char* load_type_names[] = {"text", "lock", "number", "set"};

enum class load_action : std::uint8_t {
    read,
    write,            ///< SET
    write_if_absent,  ///< SET NX
    erase,            ///< DEL
    increment,        ///< INCR
    insert,           ///< SADD
    remove,           ///< SREM
};

struct load_call {
    load_type type = load_type::text;
    load_action what = load_action::read;
    std::size_t key = 0;      ///< among those of its type
    std::uint64_t value = 0;  ///< what is written; no two writes of a load have the same
};

/// Whether the store has done something.
enum class load_outcome : std::uint8_t {
    done,
    not_done,  ///< surely
    unknown,
};

struct load_answer {
    load_outcome outcome = load_outcome::done;
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::optional<std::string> text{};     ///< what a read found, or the stamp of a write
    std::optional<std::int64_t> number{};  ///< of INCR, SADD and SREM
    std::string error{};                   ///< as the node says it
    // NOLINTEND(readability-redundant-member-init)
    bool is_permanent = false;  ///< another attempt would fail as well
};

/// A call that has ended, with all of its attempts.
struct load_record {
    load_call call;
    std::size_t client = 0;
    coterie::steady_time invoked, ended;
    load_answer answer;
};

}  // namespace kv
