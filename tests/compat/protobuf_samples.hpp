// SPDX-License-Identifier: BSL-1.0
#pragma once

// Samples of protobuf messages, which are values since 0.4.0. They are well-known types, so that no protoc is needed.

#include <google/protobuf/duration.pb.h>
#include <google/protobuf/struct.pb.h>

#include <cstdint>
#include <vector>

#include <coterie/adapt/protobuf.hpp>
#include <coterie/core/fields.hpp>

#include "compat/crdt_samples.hpp"
#include "compat/sample.hpp"

namespace coterie::test::library {

struct timed_step {
    google::protobuf::Duration limit;
    std::uint32_t number = 0;
    COTERIE_FIELDS(limit, number)

    friend bool operator==(const timed_step&, const timed_step&) = default;
};

/// The bytes after each length follow the page "Encoding" of the protobuf documentation.
inline std::vector<sample> protobuf_samples() {
    google::protobuf::Duration limit;
    limit.set_seconds(300);
    limit.set_nanos(5);
    google::protobuf::Struct flags;
    (*flags.mutable_fields())["b"].set_bool_value(false);
    (*flags.mutable_fields())["a"].set_bool_value(true);
    return {
        encoded("empty", "00", google::protobuf::Duration()),
        encoded("message", "05 08ac02 1005", limit),
        encoded("sorted_map", "12  0a07 0a0161 12022001  0a07 0a0162 12022000", flags),
        encoded("field", "02  05 08ac02 1005  07", timed_step{.limit = limit, .number = 7}),
        // A message has the signature of a string.
        in_register("signature", "6e 64", limit),
    };
}

}  // namespace coterie::test::library
