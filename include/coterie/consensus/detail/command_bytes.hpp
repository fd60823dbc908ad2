// SPDX-License-Identifier: BSL-1.0
#pragma once

// The memory that commands take, for the limits of consensus/raft.hpp.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <type_traits>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// Whether the size of what a value owns is known without encoding it: the value has `held_bytes()`, or owns nothing, or
/// is a text, a vector or a pair of such values.
template <class T>
[[nodiscard]] consteval bool is_measured() noexcept {
    if constexpr (requires(const T& x) { x.held_bytes(); } || std::is_trivially_destructible_v<T>)
        return true;
    else if constexpr (requires(const T& x) { x.size(), *x.data(); })
        return is_measured<typename T::value_type>();
    else if constexpr (requires(const T& x) { x.first, x.second; })
        return is_measured<typename T::first_type>() && is_measured<typename T::second_type>();
    else
        return false;
}

/// The bytes that a value owns besides its own size; of a value that is not measured, the size of its encoding.
template <class T>
[[nodiscard]] constexpr std::size_t held_bytes(const T& x) noexcept {
    if constexpr (requires { x.held_bytes(); }) {
        return x.held_bytes();
    } else if constexpr (std::is_trivially_destructible_v<T>) {
        return 0;
    } else if constexpr (!is_measured<T>()) {
        return encode(x).size();
    } else if constexpr (requires { x.first, x.second; }) {
        return held_bytes(x.first) + held_bytes(x.second);
    } else {
        std::size_t bytes = x.size() * sizeof(*x.data());
        if constexpr (!std::is_trivially_destructible_v<typename T::value_type>)
            for (const auto& element : x) bytes += held_bytes(element);
        return bytes;
    }
}

/// A command whose size differs from one to the next, as a text's does.
template <class Command>
concept sized_command =
    !std::is_trivially_destructible_v<Command> || requires(const Command& c) { c.held_bytes(); };

/// The bytes of a command.
template <class Command>
[[nodiscard]] constexpr std::size_t command_bytes(const Command& c) noexcept {
    return sizeof(Command) + held_bytes(c);
}

/// The bytes of a mark and of the members in it.
[[nodiscard]] inline std::size_t mark_bytes(const entry_mark& mark) noexcept {
    std::size_t bytes = sizeof mark;
    if (mark.kind != entry_kind::members) return bytes;
    const configuration& c = mark.members;
    for (const name_list* names : {&c.voters, &c.outgoing, &c.learners, &c.learners_next})
        for (const std::string& name : *names) bytes += sizeof(std::string) + name.size();
    for (const member_disk& disk : c.disks) bytes += sizeof(member_disk) + disk.node.size();
    return bytes + c.election_rule.size() + c.commit_rule.size();
}

/// Whether there are marks from an entry on.
template <class Command>
[[nodiscard]] bool has_marks_from(const entry_run<Command>& entries, std::uint64_t begin) noexcept {
    return !entries.marks().empty() && entries.marks().back().index >= begin;
}

/// The bytes of the marks from `begin` to before `end`.
template <class Command>
[[nodiscard]] std::size_t mark_bytes_between(const entry_run<Command>& entries, std::uint64_t begin,
                                             std::uint64_t end) noexcept {
    const auto& marks = entries.marks();
    std::size_t bytes = 0;
    for (std::size_t i = entries.marks_until(begin - 1); i < marks.size() && marks[i].index < end;
         ++i)
        bytes += mark_bytes(marks[i]);
    return bytes;
}

/// The bytes of the entries from `begin` to before `end`. Complexity: constant where all commands have the same size
/// and there are no marks.
template <class Command>
[[nodiscard]] std::size_t bytes_between(const entry_run<Command>& entries, std::uint64_t begin,
                                        std::uint64_t end) noexcept {
    std::size_t bytes = 0;
    if constexpr (!sized_command<Command>)
        bytes = static_cast<std::size_t>(end - begin) * sizeof(Command);
    else
        for (std::uint64_t i = begin; i < end; ++i) bytes += command_bytes(entries.command_at(i));
    if (!has_marks_from(entries, begin)) return bytes;
    return bytes + mark_bytes_between(entries, begin, end);
}

/// `end_within` for entries of different sizes.
template <class Command>
[[nodiscard]] std::uint64_t end_by_sum(const entry_run<Command>& entries, std::uint64_t begin,
                                       std::size_t bytes) noexcept {
    const auto& marks = entries.marks();
    std::size_t mark = entries.marks_until(begin - 1);
    std::size_t sum = 0;
    std::uint64_t end = begin;
    for (; end < entries.next(); ++end) {
        sum += command_bytes(entries.command_at(end));
        if (mark < marks.size() && marks[mark].index == end) sum += mark_bytes(marks[mark++]);
        if (sum > bytes && end > begin) break;
    }
    return end;
}

/// Where a message ends that begins with this entry: it has one at least, and no more than these bytes if it has two.
template <class Command>
[[nodiscard]] std::uint64_t end_within(const entry_run<Command>& entries, std::uint64_t begin,
                                       std::size_t bytes) noexcept {
    if constexpr (!sized_command<Command>) {
        const std::uint64_t most = std::max<std::size_t>(bytes / sizeof(Command), 1);
        if (!has_marks_from(entries, begin)) return std::min(begin + most, entries.next());
    }
    return end_by_sum(entries, begin, bytes);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
