// SPDX-License-Identifier: BSL-1.0
#pragma once

// Samples of version 4 of the envelope, which dates from 0.3.0.

#include <array>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <coterie/core/fields.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/lww_register.hpp>

#include "compat/crdt_calls.hpp"
#include "compat/crdt_samples.hpp"
#include "compat/default_samples.hpp"
#include "compat/library_values.hpp"
#include "compat/sample.hpp"

namespace coterie::test::library {

/// Its signature has all of the tags 75 to 78, since each further type of register takes time to compile.
struct plan {
    std::variant<std::chrono::milliseconds, job_with_constructor> step;
    std::vector<plan> afterwards;
    COTERIE_FIELDS(step, afterwards)

    friend bool operator==(const plan&, const plan&) = default;
    /// A register needs an order, and the default one would depend on itself.
    friend std::strong_ordering operator<=>(const plan& a, const plan& b) {
        return encode(a) <=> encode(b);
    }
};

struct poll_counts {
    byte_counter yes;
    byte_counter no;
    COTERIE_CRDT_FIELDS(yes, no)
};

template <class T>
crdt::lww_register<T> register_of(const T& value) {
    crdt::lww_register<T> holder;
    (void)stored::assign_at(holder, stamp(1).writer, stamp(1).time, value);
    return holder;
}

inline std::vector<sample> envelope_samples() {
    const std::string signature = "04 08  7502  7602 7701e80767 7503666666  6e 7800  6d 6c";
    const plan work{.step = job_numbered<job_with_constructor>(7), .afterwards = {}};
    const plan delayed_work{.step = std::chrono::milliseconds(300), .afterwards = {work}};
    poll_counts counts;
    (void)counts.yes.increment(2, 10U).value();
    return {
        in_envelope("written_default", signature, register_of(work)),
        in_envelope("struct_inside_itself", signature, register_of(delayed_work)),
        in_envelope("struct_of_crdts", "04 10 7502 0164 0164  01 01 02 0a", counts),
    };
}

/// Each empty slot takes one byte of an envelope and 64 KiB of memory.
using sparse_slots = std::vector<std::optional<std::array<std::uint64_t, 8192>>>;

/// So many slots take just more memory than `open` allows an envelope without padding.
inline constexpr std::size_t padded_slots = 4100;

/// The magic number, the version and the tag of padding precede its size.
inline constexpr std::size_t before_padding_size = 6;

}  // namespace coterie::test::library
