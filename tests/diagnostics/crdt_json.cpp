// SPDX-License-Identifier: BSL-1.0

// A type without a JSON state gets one error, which names what to do.

#include <array>
#include <compare>
#include <cstddef>
#include <span>

#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/crdt_json.hpp>
#include <coterie/crdt/extreme_register.hpp>

namespace shop {

struct price {
    int cents = 0;
    auto operator<=>(const price&) const = default;
};

class code {
public:
    [[nodiscard]] std::array<std::byte, 1> bytes() const { return {digit_}; }
    static code from_bytes(std::span<const std::byte, 1> bytes) {
        code x;
        x.digit_ = bytes[0];
        return x;
    }
    auto operator<=>(const code&) const = default;

private:
    std::byte digit_{};
};

}  // namespace shop

using coterie::adapt::state_from_json;
using coterie::adapt::state_to_json;
using coterie::crdt::max_register;

#if COTERIE_MUST_FAIL
// clang-format off
nlohmann::json write(const shop::price& price) {
    return state_to_json(price);  // error: coterie::encode
}

bool is_valid(const nlohmann::json& stored) {
    return state_from_json<max_register<shop::price>>(stored).has_value();  // error: specialise coterie::codec
}

nlohmann::json write(const max_register<shop::code>& highest) {
    return state_to_json(highest);  // error: a to_json and a from_json
}
// clang-format on
#else
bool reads_back(const max_register<int>& highest) {
    const nlohmann::json stored = state_to_json(highest);
    return state_from_json<max_register<int>>(stored).has_value();
}
#endif
