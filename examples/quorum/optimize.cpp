// SPDX-License-Identifier: BSL-1.0

#include <cstddef>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>
#include <coterie/core/text.hpp>
#include <coterie/quorum/optimize.hpp>
#include <coterie/quorum/parse.hpp>
#include <coterie/quorum/quorum_system.hpp>

#include "common/arguments.hpp"
#include "common/file.hpp"
#include "common/help.hpp"
#include "quorum/cluster.hpp"
#include "quorum/commands.hpp"
#include "quorum/report.hpp"

namespace quorum_tool {

namespace {

using namespace coterie;

struct options {
    std::string reads;
    std::string writes;
    std::string svg;
    bool json = false;
    cluster_options cluster;
};

/// In majority(a, a, b) the node a has two votes. That is valid, but more often a typing error.
void warn_of_repeated_members(const quorum::expression& e) {
    const auto elements = e.elements();
    for (std::size_t gate = 0; gate < elements.size(); ++gate) {
        std::vector<unsigned> seen(e.node_count());
        for (std::size_t i = gate + 1; i < gate + elements[gate].extent; i += elements[i].extent) {
            if (elements[i].is_node() && ++seen[elements[i].value] == 2)
                warn(fmt::format("{} is given twice in one list, sum or product",
                                 e.names()[elements[i].value]));
        }
    }
}

quorum::expression read_expression(const std::string& text) {
    if (text.empty()) {
        throw bad_argument("expression \"\": empty; expected quorums, as a*b + c*d");
    }
    const auto parsed = quorum::parse(text);
    if (!parsed.has_value()) {
        throw bad_argument(fmt::format("{}\n  {}\n  {:>{}}", to_string(parsed.error()), text, '^',
                                       parsed.error().position + 1));
    }
    warn_of_repeated_members(*parsed);
    return *parsed;
}

quorum::quorum_system read_system(const options& given) {
    const auto reads = read_expression(given.reads);
    if (given.writes.empty()) {
        return quorum::quorum_system::from_reads(reads);
    }
    const auto system = quorum::quorum_system::make(reads, read_expression(given.writes));
    if (!system.has_value()) {
        throw bad_argument(to_string(system.error()));
    }
    return *system;
}

int run(const options& given) {
    const auto system = read_system(given);
    const auto work = given.cluster.workload_of(system.names());
    const auto plan = quorum::optimize(system, given.cluster.goal(), work, given.cluster.limits());
    if (!plan.has_value()) {
        if (plan.error().code == quorum::optimize_errc::not_resilient) {
            throw bad_argument(fmt::format("--may-fail {}: no quorum survives so many failures",
                                           given.cluster.may_fail));
        }
        throw bad_argument(to_string(plan.error()));
    }
    const solution found{system, work, *plan};
    fmt::print("{}", given.json ? to_json(found) : to_table(found));
    if (!given.svg.empty()) {
        examples::write_file(given.svg, draw_load(found));
    }
    return 0;
}

}  // namespace

void add_optimize(CLI::App& app, int& status) {
    auto* const command = examples::add_subcommand(
        app, "optimize",
        {.summary = "Finds the optimal access strategy for a quorum system.",
         .details = "The strategy says how often to use each quorum, for the least load, network "
                    "load or latency. The result comes with a proof of optimality.",
         .example = "quorum optimize \"a*b + c*d\" --reads 0.9"});
    const auto given = std::make_shared<options>();
    command
        ->add_option("expression", given->reads, "read quorums, as a*b + c*d or choose2(a, b, c)")
        ->required();
    command->add_option("--writes", given->writes, "write quorums")
        ->default_str("the sets that intersect every read quorum")
        ->check(examples::not_empty());
    given->cluster.add_to(*command);
    command->add_flag("--json", given->json, "print JSON");
    command
        ->add_option("--svg", given->svg,
                     "draw the load against the fraction of reads into this SVG file")
        ->default_str("none")
        ->type_name("FILE")
        ->check(examples::writable_file());
    command->callback([given, &status] { status = run(*given); });
}

}  // namespace quorum_tool
