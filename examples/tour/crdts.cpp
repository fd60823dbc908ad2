// SPDX-License-Identifier: BSL-1.0

#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "common/cart.hpp"
#include "tour/chapters.hpp"

namespace tour {
namespace {

constexpr std::string_view cart_edits = R"(replicas alice bob
alice put apples 3
alice put pears 2
sync
partition alice | bob
bob put apples 2
bob put plums 4
alice put apples 1
alice remove pears
heal
sync
)";

constexpr std::string_view cart_columns = "{:<38}{:>8}{:>8}{:>8}\n";

std::int64_t amount_in(const examples::amounts& cart, const std::string& item) {
    const auto found = cart.find(item);
    return found == cart.end() ? 0 : found->second;
}

std::string cart_row(std::string_view name, const examples::amounts& cart) {
    return fmt::format(cart_columns, name, amount_in(cart, "apples"), amount_in(cart, "pears"),
                       amount_in(cart, "plums"));
}

/// Says how a merged cart differs from the intended one: "lost 1 of the apples and brought back 2 pears".
std::string describe_merge(const examples::amounts& cart, const examples::amounts& intended) {
    std::string errors;
    for (const char* item : {"apples", "pears", "plums"}) {
        const std::int64_t surplus = amount_in(cart, item) - amount_in(intended, item);
        if (surplus == 0) continue;
        if (!errors.empty()) errors += " and ";
        errors += surplus < 0 ? fmt::format("lost {} of the {}", -surplus, item)
                              : fmt::format("brought back {} {}", surplus, item);
    }
    return errors.empty() ? "kept every edit" : errors;
}

}  // namespace

report crdts(const run_options& /*options*/) {
    const auto carts = examples::play(examples::read_cart_script(cart_edits).value());

    std::string table =
        fmt::format(cart_columns, "cart after the merge", "apples", "pears", "plums");
    table += cart_row("intended", carts.meant);
    table += cart_row("LWW-Register: last writer wins", carts.last_writer_wins);
    table += cart_row("vector clocks: larger amount wins", carts.siblings);
    table += cart_row("OR-Map of OR-Counters", carts.counters);

    return {
        .setup =
            "Two replicas share a cart of 3 apples and 2 pears. During a partition, Bob adds 2 "
            "apples and 4 plums. Alice adds 1 apple and removes the pears. Three designs merge "
            "these edits. Two treat the cart as one value. The OR-Map is a conflict-free "
            "replicated data type (CRDT) that holds a counter for each item.",
        .table = table,
        .result = fmt::format("The LWW-Register {}. The merge by vector clocks {}. The OR-Map {}.",
                              describe_merge(carts.last_writer_wins, carts.meant),
                              describe_merge(carts.siblings, carts.meant),
                              describe_merge(carts.counters, carts.meant))};
}

}  // namespace tour
