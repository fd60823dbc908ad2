// SPDX-License-Identifier: BSL-1.0
#pragma once

// A model of the layout of a struct with COTERIE_FIELDS, which remembers how many fields were written.
//
// That count is the only freedom in the bytes of a struct. So the model accepts the same bytes as the struct, and must
// encode to exactly those again.

#include <cstdint>
#include <tuple>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::test {

template <class... Field>
struct as_written {
    std::uint64_t count = 0;
    std::tuple<Field...> fields;
};

}  // namespace coterie::test

template <class... Field>
struct coterie::codec<coterie::test::as_written<Field...>> {
    using model = test::as_written<Field...>;

    static void encode(writer& w, const model& x) {
        w.varint(x.count);
        for_each_written(x, [&](const auto& field) { encode_to(w, field); });
    }

    static expected<model, decode_error> decode(reader& r) {
        model x;
        x.count = r.varint();
        if (x.count > sizeof...(Field)) return r.fail(decode_errc::unsupported_version);
        for_each_written(x, [&]<class T>(T& field) { field = r.value<T>(); });
        return r.result(x);
    }

private:
    static void for_each_written(auto& x, const auto& f) {
        std::uint64_t seen = 0;
        const auto visit = [&](auto& field) {
            if (seen++ < x.count) f(field);
        };
        std::apply([&](auto&... fields) { (visit(fields), ...); }, x.fields);
    }
};
