// SPDX-License-Identifier: BSL-1.0
#pragma once

// The codec of a struct with COTERIE_FIELDS. core/fields.hpp describes it, and includes this header.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/detail/constant_default.hpp>
#include <coterie/core/detail/key_encoding.hpp>
#include <coterie/core/detail/standard_codecs.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class T>
concept describes_its_defaults = requires { T::has_constant_defaults; };

/// What is known of the default values of a struct.
enum class defaults_are : std::uint8_t {
    constant,
    assumed_constant,
    unknown,
    computed
};

template <class T>
consteval defaults_are kind_of_defaults() {
    if constexpr (describes_its_defaults<T>) {
        return T::has_constant_defaults ? defaults_are::constant : defaults_are::computed;
    } else if constexpr (constant_by_default<T>) {
        return defaults_are::constant;
    } else {
        return assumed_constant_by_default<T> ? defaults_are::assumed_constant
                                              : defaults_are::unknown;
    }
}

/// Returns whether a writer omits a trailing field that has its default value.
constexpr bool omits_default(struct_form form, defaults_are kind, bool is_zero) noexcept {
    if (kind == defaults_are::computed) return false;
    // Most structs with a std::map or a constructor have only zero defaults, and keep the bytes of 0.2.0.
    if (is_zero) return true;
    if (kind == defaults_are::constant) return form >= struct_form::value;
    if (kind == defaults_are::assumed_constant) return form >= struct_form::digest;
    return form == struct_form::key;
}

/// The default value of one field.
class field_default {
public:
    template <class Field>
    field_default(const Field& x, defaults_are kind) {
        for (std::size_t i = 0; i < struct_forms; ++i) {
            const auto form = static_cast<struct_form>(i);
            std::vector<std::byte> bytes = bytes_of(x, form);
            if (omits_default(form, kind, is_zero(bytes))) omitted_[i] = std::move(bytes);
        }
        const std::vector<std::byte> bytes = bytes_of(x, struct_form::value);
        reader r(bytes);
        (void)r.read<Field>();
        memory_ = r.limits().max_memory - wire_access::memory_left(r);
    }

    /// Returns whether a writer omits the field, if nothing follows it.
    [[nodiscard]] bool is_omitted(std::span<const std::byte> field) const noexcept {
        const auto& omitted = omitted_[static_cast<std::size_t>(current_struct_form)];
        return omitted.has_value() && compare_bytes(*omitted, field) == 0;
    }
    /// Returns the memory that a decoder counts for the default.
    [[nodiscard]] std::size_t memory() const noexcept { return memory_; }

private:
    template <class Field>
    static std::vector<std::byte> bytes_of(const Field& x, struct_form form) {
        const scoped_value scope(current_struct_form, form);
        std::vector<std::byte> bytes;
        bytes.reserve(16);  // Without it, g++ 12 wrongly warns of a null pointer.
        writer w(bytes);
        codec<Field>::encode(w, x);
        return bytes;
    }

    static bool is_zero(std::span<const std::byte> bytes) noexcept {
        std::byte bits{0};
        for (const std::byte b : bytes) bits |= b;
        return bits == std::byte{0};
    }

    // The bytes of the default differ between the forms if the field holds a struct.
    std::array<std::optional<std::vector<std::byte>>, struct_forms> omitted_;
    std::size_t memory_ = 0;
};

/// Writes the number of fields and the fields, and removes the trailing ones that can be omitted.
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
        if (defaults_[written_++].is_omitted(w_->written_since(begin))) return;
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
///
/// It accepts a trailing default that this program would omit. The writer may have had another compiler or declaration.
class field_reader {
public:
    field_reader(reader& r, const field_default* defaults, std::size_t known) noexcept
        : r_(&r), defaults_(defaults), present_(read_field_count(r, known)) {}

    template <class Field>
    void read(Field& x) {
        const field_default& unset = defaults_[read_++];
        if (read_ > present_) {
            // One byte can stand for a whole struct, whose default values may allocate.
            r_->count_memory(1, unset.memory());
            return;
        }
        auto value = r_->read<Field>();
        if (value.has_value()) x = *std::move(value);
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

    [[nodiscard]] static expected<T, decode_error> decode(reader& r) {
        T x = T();
        x.coterie_fields()([&](auto&... fields) {
            [[maybe_unused]] field_reader in(r, defaults(), sizeof...(fields));
            (in.read(fields), ...);
        });
        return r.result(std::move(x));
    }

    /// Returns the memory that a decoder counts for a value whose fields are all omitted.
    static std::size_t default_memory(std::size_t field_count) {
        std::size_t sum = 0;
        for (const field_default& field : std::span(defaults(), field_count)) sum += field.memory();
        return sum;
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
            // If the types of all fields can be constants, the compiler can tell that a default is computed.
            static_assert(kind_of_defaults<T>() != defaults_are::unknown ||
                              !std::is_aggregate_v<T> || !(has_constant_default<Field> && ...),
                          "the default member values of a struct with COTERIE_FIELDS must be "
                          "constants, unless it declares `static constexpr bool "
                          "has_constant_defaults = false;`");
            if constexpr (sizeof...(Field) > 0) {
                all = new field_default[sizeof...(Field)]{
                    field_default(fields, kind_of_defaults<T>())...};
            }
        });
        return all;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
