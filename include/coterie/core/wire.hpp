// SPDX-License-Identifier: BSL-1.0
#pragma once

// Encodes values as bytes, and decodes them. Each value has exactly one encoding, so equal values are equal bytes. A
// decoder accepts any input. It never reads past the end, keeps to the limits for memory and depth, and says what was
// wrong and where.
//
//   struct point { std::int64_t x, y; };
//   template <> struct coterie::codec<point> {
//       static void encode(writer& w, const point& p) { w.svarint(p.x); w.svarint(p.y); }
//       static expected<point, decode_error> decode(reader& r) {
//           const point p{.x = r.svarint(), .y = r.svarint()};
//           return r.result(p);
//       }
//   };
//   std::vector<std::byte> bytes = encode(point{3, -4});
//   expected<point, decode_error> back = decode<point>(bytes);
//
// A reader keeps its first error, and returns zeros and empty spans from then on. So a decoder reads everything and
// asks once, at the end. Integers are LEB128 varints (signed ones zigzag) or little-endian words. Floating-point
// numbers get a codec from core/fields.hpp, whose COTERIE_FIELDS also replaces a codec like the one above.
//
// A decoder also reads what earlier releases wrote. Such a value may encode to other bytes today: see `wire_release`.

#include <coterie/core/codec.hpp>                 // IWYU pragma: export
#include <coterie/core/decode_error.hpp>          // IWYU pragma: export
#include <coterie/core/detail/layout_search.hpp>  // IWYU pragma: export
#include <coterie/core/detail/wire_word.hpp>      // IWYU pragma: export
#include <coterie/core/reader.hpp>                // IWYU pragma: export
#include <coterie/core/text.hpp>                  // IWYU pragma: export
#include <coterie/core/writer.hpp>                // IWYU pragma: export
