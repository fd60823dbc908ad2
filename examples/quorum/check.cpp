// SPDX-License-Identifier: BSL-1.0

#include <cstddef>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <coterie/adapt/fmt.hpp>
#include <coterie/core/text.hpp>
#include <coterie/quorum/node_set.hpp>
#include <coterie/quorum/nrw.hpp>

#include "common/help.hpp"
#include "common/text_input.hpp"
#include "quorum/cluster.hpp"
#include "quorum/commands.hpp"

namespace quorum_tool {
namespace {

using namespace coterie::quorum;
using nlohmann::ordered_json;

constexpr std::size_t line_width = 100;

ordered_json to_json(const nrw& c) { return {{"n", c.n}, {"r", c.r}, {"w", c.w}}; }

ordered_json to_json(const findings& found) {
    ordered_json list = ordered_json::array();
    for (const finding& f : found) {
        ordered_json row{{"kind", describe(f.kind)},
                         {"fault", is_fault(f.kind)},
                         {"text", coterie::to_string(f)}};
        if (!f.first.empty()) row["first"] = std::vector<unsigned>(f.first.begin(), f.first.end());
        if (!f.second.empty())
            row["second"] = std::vector<unsigned>(f.second.begin(), f.second.end());
        if (f.repair != f.found_in) row["repair"] = to_json(f.repair);
        if (f.other_repair != f.repair) row["other_repair"] = to_json(f.other_repair);
        list.push_back(row);
    }
    return list;
}

void print_json(const check_request& q, const findings& found) {
    const nrw& c = q.sizes;
    const ordered_json json{
        {"configuration", to_json(c)},
        {"findings", to_json(found)},
        {"guarantee", describe(c.guarantee(q.use))},
        {"failures_tolerated",
         {{"reads", c.read_failures_tolerated()}, {"writes", c.write_failures_tolerated()}}},
        {"availability",
         {{"each", q.up},
          {"reads", c.read_availability(q.up)},
          {"writes", c.write_availability(q.up)}}},
        {"miss_probability", c.miss_probability()}};
    fmt::print("{}\n", json.dump(2));
}

const char* explain(read_guarantee guarantee) {
    switch (guarantee) {
        case read_guarantee::eventual: return "a read can miss an acknowledged write";
        case read_guarantee::regular:
            return "a read sees every acknowledged write (strong consistency)";
        default: return "reads and writes are linearizable";
    }
}

void print_numbers(const check_request& q) {
    const nrw& c = q.sizes;
    const read_guarantee guarantee = c.guarantee(q.use);
    fmt::print("consistency          {}: {}\n", describe(guarantee), explain(guarantee));
    fmt::print("failures tolerated   {} for reads, {} for writes\n", c.read_failures_tolerated(),
               c.write_failures_tolerated());
    fmt::print(
        "availability         {:.9f} for reads, {:.9f} for writes, with {} for each replica\n",
        c.read_availability(q.up), c.write_availability(q.up), q.up);
    fmt::print("stale reads          {:.6g}% while the last write is on only W primary replicas\n",
               100 * c.miss_probability());
}

void check_home_answers(const check_request& q) {
    for (const auto& [option, home, all] :
         {std::tuple{'r', q.use.pr, q.sizes.r}, {'w', q.use.pw, q.sizes.w}}) {
        if (home > 0 && !q.use.sloppy)
            throw bad_argument(fmt::format("--p{}: requires --sloppy", option));
        if (home > all) {
            throw bad_argument(
                fmt::format("--p{0} {1}: expected 0 to {2}, the value of -{0}", option, home, all));
        }
    }
}

}  // namespace

void warn(std::string_view what) {
    fmt::print(stderr, "quorum: warning: {}\n", examples::for_terminal(what));
}

bool refuse_sizes(const nrw& sizes) {
    for (const auto& [option, size] : {std::pair{"-r", sizes.r}, {"-w", sizes.w}}) {
        if (size >= 1 && size <= sizes.n) continue;
        fmt::print(stderr, "quorum: {} {}: expected 1 to {}, the number of replicas\n", option,
                   size, sizes.n);
        return true;
    }
    return false;
}

int check(const check_request& q) {
    if (refuse_sizes(q.sizes)) return bad_input;
    check_home_answers(q);
    const auto found = q.sizes.diagnose(q.use);
    if (q.json) {
        print_json(q, found);
    } else {
        fmt::print("{}\n", q.sizes);
        print_numbers(q);
        for (const finding& f : found) {
            const std::string text = fmt::format("{}: {}", is_fault(f.kind) ? "FAULT" : "note", f);
            fmt::print("\n{}\n", examples::wrapped(text, line_width));
        }
    }
    return found.has_fault() ? has_fault : 0;
}

}  // namespace quorum_tool
