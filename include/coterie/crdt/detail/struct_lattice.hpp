// SPDX-License-Identifier: BSL-1.0
#pragma once

// The operations of a struct with COTERIE_CRDT_FIELDS, field by field. crdt/fields.hpp includes this header.

#include <concepts>
#include <cstddef>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/crdt/detail/apply_change.hpp>
#include <coterie/crdt/detail/flat_state.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

template <class T>
concept crdt_struct = requires { typename T::coterie_crdt_tag; };

/// The macro does not know the name of its struct, so its functions are templates that recognise the struct by a tag.
template <class T, class Tag>
concept has_tag = std::same_as<typename T::coterie_crdt_tag, Tag>;

/// Returns a tuple of references to the fields.
template <class Struct>
[[nodiscard]] auto fields_of(Struct& value) {
    return value.coterie_fields()([]<class... Field>(Field&... fields) {
        static_assert((delta_lattice<std::remove_cvref_t<Field>> && ...),
                      "each field of COTERIE_CRDT_FIELDS must be a CRDT: put a plain value into "
                      "an lww_register");
        return std::tie(fields...);
    });
}

template <class Struct>
using fields_tuple = decltype(detail::fields_of(std::declval<Struct&>()));

/// Calls `f` with the first element of each tuple, then with the second one of each, and so on.
template <std::size_t Index = 0, class F, class First, class... Rest>
void for_each_field(const F& f, First&& first, Rest&&... rest) {
    if constexpr (Index < std::tuple_size_v<std::remove_cvref_t<First>>) {
        f(std::get<Index>(first), std::get<Index>(rest)...);
        detail::for_each_field<Index + 1>(f, first, rest...);
    }
}

template <class Struct>
void merge_fields(Struct& value, const std::type_identity_t<Struct>& other) {
    const auto merge = [](auto& own, const auto& theirs) { own.merge(theirs); };
    detail::for_each_field(merge, detail::fields_of(value), detail::fields_of(other));
}

template <class Struct>
[[nodiscard]] Struct fields_since(const Struct& value, const Struct& other) {
    Struct delta;
    const auto subtract = [](auto& news, const auto& own, const auto& theirs) {
        news = own.delta_since(theirs);
    };
    detail::for_each_field(subtract, detail::fields_of(delta), detail::fields_of(value),
                           detail::fields_of(other));
    return delta;
}

template <class Struct>
[[nodiscard]] bool are_fields_included(const Struct& value,
                                       const std::type_identity_t<Struct>& other) {
    bool is_included = true;
    const auto compare = [&is_included](const auto& own, const auto& theirs) {
        is_included = is_included && own <= theirs;
    };
    detail::for_each_field(compare, detail::fields_of(value), detail::fields_of(other));
    return is_included;
}

template <class Struct>
[[nodiscard]] bool are_fields_equal(const Struct& value,
                                    const std::type_identity_t<Struct>& other) {
    return detail::fields_of(value) == detail::fields_of(other);
}

template <crdt_struct Struct>
struct reused_dots<Struct> {
    [[nodiscard]] static bool exist(const Struct& value, const Struct& other) {
        bool is_found = false;
        const auto search = [&is_found]<class Field>(const Field& own, const Field& theirs) {
            is_found = is_found || reused_dots<Field>::exist(own, theirs);
        };
        detail::for_each_field(search, detail::fields_of(value), detail::fields_of(other));
        return is_found;
    }
};

template <class Value>
concept numbers_its_updates = requires { typename Value::replica_type; };

template <class Fields>
struct field_traits;
template <class... Field>
struct field_traits<std::tuple<Field&...>> {
    using transactions = std::tuple<transaction<Field>...>;

    static constexpr bool are_flat = (is_flat<Field> && ...);
    /// After a remove such a field would count from zero again, and a concurrent update would hide the new counts.
    static constexpr bool are_removable =
        ((is_removable<Field> && !numbers_its_updates<Field>) && ...);
};

template <crdt_struct Struct>
inline constexpr bool is_flat<Struct> = field_traits<fields_tuple<Struct>>::are_flat;

template <crdt_struct Struct>
    requires(!requires { Struct::is_removable; })
inline constexpr bool is_removable<Struct> = field_traits<fields_tuple<Struct>>::are_removable;

/// One transaction for each field, so that an update of a struct copies no container.
template <class Struct>
class struct_transaction {
public:
    [[nodiscard]] static bool is_open_on(const Struct& value) {
        const auto is_any_open = []<class... Field>(const Field&... fields) {
            return (transaction<Field>::is_open_on(fields) || ...);
        };
        return std::apply(is_any_open, detail::fields_of(value));
    }

    explicit struct_transaction(Struct& value) : fields_(detail::fields_of(value)) {}

    [[nodiscard]] expected<Struct, crdt_errc> finish() {
        Struct delta;
        std::optional<crdt_errc> error;
        const auto collect = [&error](auto& work, auto& field) {
            auto changes = work.finish();
            if (changes.has_value()) {
                field = *std::move(changes);
            } else {
                error = changes.error();
            }
        };
        detail::for_each_field(collect, fields_, detail::fields_of(delta));
        if (error.has_value()) return unexpected(*error);
        return delta;
    }

    void keep() noexcept {
        detail::for_each_field([](auto& work) { work.keep(); }, fields_);
    }

private:
    typename field_traits<fields_tuple<Struct>>::transactions fields_;
};

template <crdt_struct Struct>
struct transaction_for<Struct> {
    using type = struct_transaction<Struct>;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
