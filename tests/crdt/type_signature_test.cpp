// SPDX-License-Identifier: BSL-1.0

// A sealed value opens as another type only if both types have one encoding.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/type_signature.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/id/uuid.hpp>

#include "core/bytes.hpp"
#include "support/catch.hpp"

using namespace coterie;

namespace {

enum class unnamed : std::uint8_t {
};
enum class metres : std::uint8_t {
};
enum class feet : std::uint8_t {
};

template <class Enum>
struct enum_codec {
    static void encode(writer& w, Enum x) {
        w.varint(static_cast<std::underlying_type_t<Enum>>(x));
    }
    static coterie::expected<Enum, decode_error> decode(reader& r) {
        return r.result(Enum{r.value<std::uint8_t>()});
    }
};

}  // namespace

template <>
struct coterie::codec<unnamed> : enum_codec<unnamed> {};
template <>
struct coterie::codec<metres> : enum_codec<metres> {
    static constexpr std::string_view name_on_wire = "metres";
};
template <>
struct coterie::codec<feet> : enum_codec<feet> {
    static constexpr std::string_view name_on_wire = "feet";
};

namespace {

template <class T>
std::string signature_in_hex() {
    std::vector<std::byte> bytes;
    writer w(bytes);
    crdt::detail::signature<T>::write(w);
    return test::to_hex(bytes);
}

template <class To, class From>
auto reopened(From value) {
    crdt::max_register<From> x;
    (void)x.assign(std::move(value));
    return crdt::open<crdt::max_register<To>>(crdt::seal(x));
}

template <class To, class From>
To reopened_value(const From& x) {
    const auto opened = reopened<To>(x).value();
    return *opened.get_if();
}

template <class To, class From>
bool is_refused(From value) {
    const auto opened = reopened<To>(std::move(value));
    return !opened.has_value() && opened.error().code == decode_errc::invalid_value &&
           opened.error().mismatch == decode_mismatch::other_type;
}

decode_error other_type_at(std::size_t offset) {
    return {decode_errc::invalid_value, offset, decode_mismatch::other_type};
}

/// Opens an empty max_register<unnamed> with the given bytes as its signature.
auto opened_with_signature(const std::string& hex) {
    auto bytes = test::from_hex("43524454 03" + hex + "00");
    writer(bytes).fixed(crc32c(bytes));
    return crdt::open<crdt::max_register<unnamed>>(bytes);
}

}  // namespace

TEST_CASE("signatures have the bytes that the page of formats gives") {
    using name = std::uint8_t;
    CHECK(signature_in_hex<unnamed>() == "60");
    CHECK(signature_in_hex<metres>() == "61c4bf86ef05");
    CHECK(signature_in_hex<nothing>() == "62");
    CHECK(signature_in_hex<bool>() == "63");
    CHECK(signature_in_hex<std::uint8_t>() == "64");
    CHECK(signature_in_hex<std::int8_t>() == "65");
    CHECK(signature_in_hex<std::size_t>() == "66");
    CHECK(signature_in_hex<long>() == "67");
    CHECK(signature_in_hex<crdt::or_set<std::uint32_t, name>>() == "06680464");
    CHECK(signature_in_hex<float>() == "69");
    CHECK(signature_in_hex<double>() == "6a");
    CHECK(signature_in_hex<id::uuid>() == "6b10");
    CHECK(signature_in_hex<causality::replica_id>() == "6c");
    CHECK(signature_in_hex<causality::hybrid_timestamp>() == "6d");
    CHECK(signature_in_hex<std::string>() == "6e64");
    CHECK(signature_in_hex<std::optional<bool>>() == "6f63");
    CHECK(signature_in_hex<std::array<bool, 300>>() == "70ac0263");
    CHECK(signature_in_hex<causality::lamport_timestamp<name>>() == "716664");
    CHECK(signature_in_hex<causality::version_vector<name>>() == "7264");
    CHECK(signature_in_hex<causality::vector_clock<name>>() == "7264");
    CHECK(signature_in_hex<causality::causal_context<name>>() == "7364");
    CHECK(signature_in_hex<causality::dotted_version_vector_set<bool, name>>() == "746364");
    CHECK(signature_in_hex<crdt::or_map<int, crdt::g_set<unsigned>, name>>() == "0f67046664");
}

TEST_CASE("another type of value, timestamp or replica is refused at its place in the signature") {
    using crdt::lww_register;
    lww_register<std::uint32_t, int, int> x;
    (void)x.assign_at(1, 1, 7);
    const auto bytes = crdt::seal(x);
    CHECK(crdt::open<lww_register<std::int64_t, int, int>>(bytes).error() == other_type_at(6));
    CHECK(crdt::open<lww_register<std::uint32_t, unsigned, int>>(bytes).error() ==
          other_type_at(7));
    CHECK(crdt::open<lww_register<std::uint32_t, int, unsigned>>(bytes).error() ==
          other_type_at(8));
}

TEST_CASE("types whose bytes would read as another value are refused") {
    CHECK(is_refused<std::int8_t>(std::uint8_t{200}));
    CHECK(is_refused<std::vector<int>>(std::string("abc")));
    CHECK(is_refused<std::optional<int>>(std::pair(true, 7U)));
    CHECK(is_refused<id::uuid>(causality::replica_id{1, 2}));
}

TEST_CASE("types with one encoding open as each other") {
    CHECK(reopened_value<std::uint64_t>(7U) == 7);
    CHECK(reopened_value<std::int16_t>(-7) == -7);
    CHECK(reopened<std::int16_t>(1 << 20).error().code == decode_errc::out_of_range);
    CHECK(reopened_value<std::array<int, 2>>(std::pair(1, 2)) == std::array{1, 2});
}

TEST_CASE("a codec of a user matches any type, unless it has a name") {
    CHECK(reopened_value<unnamed>(7U) == unnamed{7});
    CHECK(reopened_value<unsigned>(unnamed{7}) == 7);
    CHECK(reopened_value<metres>(unnamed{7}) == metres{7});
    CHECK(reopened_value<metres>(metres{7}) == metres{7});
    CHECK(is_refused<feet>(metres{7}));
    CHECK(is_refused<int>(metres{7}));

    // The comparison goes on after the tree that an opaque type has matched.
    using empty_first = std::pair<std::vector<int>, unsigned>;
    CHECK(reopened<std::pair<unnamed, unsigned>>(empty_first({}, 7)).has_value());
    CHECK(is_refused<std::pair<unnamed, int>>(empty_first({}, 7)));
    CHECK(reopened<empty_first>(std::pair(unnamed{0}, 7U)).has_value());
    CHECK(is_refused<empty_first>(std::pair(unnamed{0}, 7)));
}

TEST_CASE("a hostile signature is an error") {
    CHECK(opened_with_signature("0a 6e6f64").has_value());
    CHECK(opened_with_signature("60").error() == other_type_at(5));
    CHECK(opened_with_signature("0a 7f").error() == other_type_at(6));
    std::string deep = "0a";
    for (int i = 0; i < 100'000; ++i) deep += "71";
    CHECK(opened_with_signature(deep).error() == other_type_at(100'006));
}
