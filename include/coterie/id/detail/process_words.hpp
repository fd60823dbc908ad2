// SPDX-License-Identifier: BSL-1.0
#pragma once

// The next (time, sequence) of each Snowflake worker in this process. It outlives the generators, so a generator that
// is made for one request goes on where the last one stopped.
//
// The words are a static table of at most 512 KiB for each layout, of which only the used pages take memory. A table
// needs no lock, allocation or destructor, so it works after fork() and while the program ends.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/type_name.hpp>
#include <coterie/id/layout.hpp>

// Both language modes share the words, or two generators of one worker in a mixed program would repeat ids.
namespace coterie::COTERIE_DETAIL_SHARED_ABI::id::detail {

template <std::uint64_t Number, std::size_t Size>
COTERIE_DETAIL_PROCESS_WIDE inline constinit std::atomic<std::uint64_t> process_words[Size]{};

}

namespace coterie::inline COTERIE_DETAIL_ABI::id::detail {

/// The process that has waited for a new unit of this layout. A child of fork() has another id, so it waits too.
template <class Layout>
inline constinit std::atomic<long> process_that_waited{-1};

/// A number that stands for a layout in every shared object, also where its type is hidden.
template <class Layout>
consteval std::uint64_t layout_number() {
    std::uint64_t number = 0;
    const auto add = [&](auto x) {
        number = coterie::detail::mix64(number + 1 + static_cast<std::uint64_t>(x));
    };
    // The name must not depend on the language mode, which adds this to the inline namespace.
    constexpr std::string_view mode = "_cxx20";
    std::string_view name = coterie::detail::text_with_name_of<Layout>();
    for (; !name.empty(); name.remove_prefix(1)) {
        if (name.starts_with(mode)) name.remove_prefix(mode.size());
        add(name.front());
    }
    // Types in unnamed namespaces may have the same name.
    add(unit_ms<Layout>);
    if constexpr (has_constant_epoch<Layout>) add(Layout::epoch.time_since_epoch().count());
    for (const auto& f : Layout::fields) {
        add(f.bits);
        add(f.role);
    }
    return number;
}

/// Returns the word of a worker. With more than 16 node bits, two workers may share one. Their ids still differ.
template <class Layout>
std::atomic<std::uint64_t>& process_word(std::uint64_t worker) noexcept {
    constexpr unsigned bits = role_bits<Layout>(field_role::node);
    constexpr std::size_t size = bits < 13 ? std::size_t{8} << bits : 65'536;
    // Two compilers spell a name differently. If one program has code of both, the linker merges this pointer.
    static constinit std::atomic<std::uint64_t>* words =
        v0::id::detail::process_words<layout_number<Layout>(), size>;
    // An odd factor gives each worker its own word. A factor above 8 puts neighbours into different cache lines.
    return words[(bits <= 16 ? worker * 9 : coterie::detail::mix64(worker)) % size];
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id::detail
