// SPDX-License-Identifier: BSL-1.0
#pragma once

// One line that names the fields of a struct gives it a codec and a portable hash.
//
//   struct order {
//       std::string item;
//       std::uint32_t amount = 1;
//       COTERIE_FIELDS(item, amount)
//   };
//   std::expected<order, decode_error> back = decode<order>(encode(order{"tea", 3}));
//
// Trailing fields that have their default value are not written. A field can therefore be added at the end of the line:
// old bytes still open, and old values keep their bytes and their hash. Code that does not know a field refuses a
// value that sets it, with `unsupported_version`. The order, types and default values of fields must never change.
//
// This header also adds codecs for enums, char, float, double, std::chrono durations and time points, std::tuple,
// std::variant and the standard containers. Any specialisation of `codec` takes precedence over them.

#include <concepts>
#include <cstddef>
#include <expected>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/detail/standard_codecs.hpp>
#include <coterie/core/wire.hpp>  // IWYU pragma: export

/// Gives a struct a codec and a portable hash, from the names of its fields.
///
/// Write it in a public section of the struct. The order of the names is the order on the wire.
/// Requires: it names every data member once, and at most 127; each has a codec; default member values are constants.
// clang-format off
#define COTERIE_FIELDS(...)                                                                        \
    _Pragma("GCC diagnostic push")                                                                 \
    _Pragma("GCC diagnostic ignored \"-Wshadow\"")                                                 \
    void coterie_check_fields() const {                                                            \
        __VA_OPT__([[maybe_unused]] const auto& [__VA_ARGS__] = *this;) /* Name every member. */   \
    }                                                                                              \
    _Pragma("GCC diagnostic pop")                                                                  \
    [[nodiscard, maybe_unused]] auto coterie_fields() {                                            \
        return [&](auto coterie_use) { coterie_use(__VA_ARGS__); };                                \
    }                                                                                              \
    [[nodiscard, maybe_unused]] auto coterie_fields() const {                                      \
        return [&](auto coterie_use) { coterie_use(__VA_ARGS__); };                                \
    }
// clang-format on

// --- details ---------------------------------------------------------------------------------------

namespace coterie::inline v0 {
namespace detail {

/// Reaches the private state of a writer and a reader.
struct wire_access {
    static std::vector<std::byte>& output(writer& w) noexcept { return *w.out_; }
    static std::size_t memory_left(const reader& r) noexcept { return r.memory_; }
};

/// A struct with a COTERIE_FIELDS of its own. An inherited one would miss the members of the derived struct.
template <class T>
concept has_fields = std::same_as<decltype(&T::coterie_check_fields), void (T::*)() const>;

template <class T>
concept has_constant_default = requires { typename std::bool_constant<((void)T(), true)>; };

/// The default value of one field.
struct field_default {
    std::vector<std::byte> bytes;
    std::size_t memory = 0;  // what a decoder counts for it

    template <class Field>
    explicit field_default(const Field& x) {
        bytes.reserve(16);  // Without it, g++ 12 wrongly warns of a null pointer.
        writer w(bytes);
        codec<Field>::encode(w, x);
        reader r(bytes);
        const std::size_t before = wire_access::memory_left(r);
        (void)r.read<Field>();
        memory = before - wire_access::memory_left(r);
    }

    [[nodiscard]] bool matches(std::span<const std::byte> other) const noexcept {
        return compare_bytes(bytes, other) == 0;
    }
};

/// Writes the number of fields and the fields, and removes the trailing ones that have their default value.
class field_writer {
public:
    field_writer(writer& w, const field_default* defaults)
        : w_(&w), defaults_(defaults), begin_(w.size()), end_(begin_ + 1) {
        w.varint(0);  // The count is below 128, so it can be overwritten in place.
    }

    template <class Field>
    void write(const Field& x) {
        const std::size_t begin = w_->size();
        codec<Field>::encode(*w_, x);
        if (defaults_[written_++].matches(w_->written_since(begin))) return;
        wire_access::output(*w_)[begin_] = static_cast<std::byte>(written_);
        end_ = w_->size();
    }

    void finish() { wire_access::output(*w_).resize(end_); }

private:
    writer* w_;
    const field_default* defaults_;
    std::size_t begin_, end_;
    std::size_t written_ = 0;
};

/// Reads the fields that are present, and leaves the others at their default value.
class field_reader {
public:
    field_reader(reader& r, const field_default* defaults, std::size_t known) noexcept
        : r_(&r), defaults_(defaults), present_(read_field_count(r, known)) {}

    template <class Field>
    void read(Field& x) {
        const field_default& unset = defaults_[read_++];
        if (read_ > present_) {
            // One byte can stand for a whole struct, whose default values may allocate.
            r_->count_memory(1, unset.memory);
            return;
        }
        const std::size_t begin = r_->offset();
        auto value = r_->read<Field>();
        if (!value.has_value()) return;
        x = *std::move(value);
        // The writer would have omitted this field, and a value has only one encoding.
        if (read_ == present_ && unset.matches(r_->read_since(begin)))
            (void)r_->fail(decode_errc::invalid_value);
    }

private:
    reader* r_;
    const field_default* defaults_;
    std::size_t present_;
    std::size_t read_ = 0;
};

template <class T>
struct fields_codec {
    static void encode(writer& w, const T& x) {
        field_writer out(w, defaults());
        x.coterie_fields()([&](const auto&... fields) { (out.write(fields), ...); });
        out.finish();
    }

    static std::expected<T, decode_error> decode(reader& r) {
        T x = T();
        x.coterie_fields()([&](auto&... fields) {
            [[maybe_unused]] field_reader in(r, defaults(), sizeof...(fields));
            (in.read(fields), ...);
        });
        return r.result(std::move(x));
    }

private:
    // The array is never freed, so that destructors of static objects can still encode.
    static const field_default* defaults() {
        static const field_default* const all = make_defaults();
        return all;
    }

    static const field_default* make_defaults() {
        const T x = T();
        x.coterie_check_fields();
        const field_default* all = nullptr;
        x.coterie_fields()([&]<class... Field>(const Field&... fields) {
            static_assert(sizeof...(Field) > 0 || std::is_empty_v<T>,
                          "COTERIE_FIELDS must name every member");
            static_assert(sizeof...(Field) < 128, "COTERIE_FIELDS takes at most 127 fields");
            static_assert((encodable<Field> && ...),
                          "a field has no codec: give a struct COTERIE_FIELDS, give an enum an "
                          "underlying type, or specialise coterie::codec");
            // A default such as now() would replace the value of an omitted field. The compiler can
            // tell only if the types of all fields can be constants.
            static_assert(!std::is_aggregate_v<T> || has_constant_default<T> ||
                              !(has_constant_default<Field> && ...),
                          "the default member values of a struct with COTERIE_FIELDS must be "
                          "constants");
            if constexpr (sizeof...(Field) > 0)
                all = new field_default[sizeof...(Field)]{field_default(fields)...};
        });
        return all;
    }
};

/// The bytes that `hash_of` hashes for a struct with COTERIE_FIELDS.
template <class T>
struct hashed_fields {
    static std::vector<std::byte> bytes(const T& x) { return coterie::encode(x); }
};

}  // namespace detail

// This is the primary template, so that no specialisation of a user can be ambiguous with it.
template <class T>
struct codec
    : std::conditional_t<detail::has_fields<T>, detail::fields_codec<T>, detail::default_codec<T>> {
};

}  // namespace coterie::inline v0
