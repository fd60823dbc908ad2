// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a type of the library is printed, if it has no text form (core/text.hpp). The type's header specialises `printer`,
// as it does `codec`. The headers that print therefore include no module, and a program that prints nothing
// instantiates none of this.

#include <cstdint>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A specialisation derives from `printed_as`, or has a template `write(out, value)`. There, `out(parts...)` appends
/// strings, numbers and other printable values: see adapt/detail/text/text_writer.hpp.
template <class T>
struct printer;

/// The shapes that several types share. Those of CRDTs also choose their JSON.
enum class printed_shape : std::uint8_t {
    list,
    map,
    crdt_set,
    crdt_map,
    crdt_value,   ///< the result of `value()`
    crdt_values,  ///< the result of `values()`
    crdt_flag,
};

template <printed_shape Shape>
struct printed_as {
    static constexpr printed_shape shape = Shape;
};

/// Programs may pass the format specifications of a range for such a type, so a formatter of ranges takes precedence.
template <printed_shape Shape>
struct printed_as_range : printed_as<Shape> {
    static constexpr bool is_range = true;
};

template <class T, printed_shape Shape>
concept has_shape = printer<T>::shape == Shape;

/// Holds if a writer has a text for a type, which may be a user's.
template <class Writer, class Part>
concept can_print = requires(Writer& out, const Part& x) { put_element_text(out, x); };

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
