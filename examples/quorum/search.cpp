// SPDX-License-Identifier: BSL-1.0

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>
#include <coterie/quorum/search.hpp>

#include "common/arguments.hpp"
#include "common/help.hpp"
#include "common/text_input.hpp"
#include "quorum/cell.hpp"
#include "quorum/cluster.hpp"
#include "quorum/commands.hpp"
#include "quorum/report.hpp"

namespace quorum_tool {

namespace {

using namespace coterie;

struct search_arguments {
    std::vector<std::string> nodes;
    unsigned resilience = 0;
    bool json = false;
    cluster_options cluster;
};

volatile std::sig_atomic_t interrupted = 0;

void interrupt(int) { interrupted = 1; }

void show_progress(const quorum::search& search) {
    if (isatty(STDERR_FILENO) == 0 || search.looked_at() % 50 != 0) {
        return;
    }
    fmt::print(stderr, "\r{} of {} expressions", search.looked_at(), search.size());
    if (search.best().has_value()) {
        fmt::print(stderr, ", best {}\x1b[K",
                   examples::for_terminal(search.best()->system.reads().to_string()));
    }
}

/// The result is an expression over these names, so a name must not look like one.
std::vector<std::string> node_names(const std::vector<std::string>& arguments) {
    std::vector<std::string> names;
    for (const std::string& argument : arguments) {
        const std::string& name = names.emplace_back(trimmed(argument));
        if (name.empty() || name.find_first_of("+*();") != name.npos)
            throw bad_argument(fmt::format("nodes {}: expected names, as a,b,c", in_quotes(name)));
        if (std::ranges::count(names, name) > 1)
            throw bad_argument(fmt::format("nodes {}: {}", fmt::join(arguments, ","),
                                           describe(quorum::search_errc::repeated_name)));
    }
    return names;
}

int run(const search_arguments& given) {
    const std::vector<std::string> names = node_names(given.nodes);
    const auto work = given.cluster.workload_of(names);
    auto search = quorum::search::start(names, {.what = given.cluster.goal(),
                                                .work = work,
                                                .within = given.cluster.limits(),
                                                .resilience = given.resilience});
    if (!search.has_value()) {
        throw bad_argument(
            fmt::format("nodes {}: {}", fmt::join(given.nodes, ","), describe(search.error())));
    }
    std::signal(SIGINT, interrupt);
    while (interrupted == 0 && search->step()) {
        show_progress(*search);
    }
    if (isatty(STDERR_FILENO) != 0) {
        fmt::print(stderr, "\r\x1b[K");
    }
    if (!search->best().has_value()) {
        throw bad_argument("no system satisfies the limits");
    }
    const auto& [system, best] = *search->best();
    const solution found{system, work, best};
    if (given.json) {
        fmt::print("{}", to_json(found));
        return 0;
    }
    fmt::print("searched {} of {} quorum systems\n\n{}", search->looked_at(), search->size(),
               to_table(found));
    return 0;
}

}  // namespace

void add_search(CLI::App& app, int& status) {
    auto* const command = examples::add_subcommand(
        app, "search",
        {.summary = "Searches for the best quorum system on up to five nodes.",
         .details = "It optimizes the access strategy of each candidate. Ctrl-C ends the search, "
                    "and prints the best system so far.",
         .example = "quorum search a,b,c,d --resilience 1 --reads 0.9"});
    const auto given = std::make_shared<search_arguments>();
    command->add_option("nodes", given->nodes, "names of the nodes, as a,b,c")
        ->delimiter(',')
        ->required()
        ->check(examples::not_empty("names of nodes, as a,b,c"));
    command
        ->add_option("--resilience", given->resilience,
                     "number of node failures that both reads and writes must tolerate")
        ->capture_default_str()
        ->check(examples::whole_number());
    given->cluster.add_to(*command);
    command->add_flag("--json", given->json, "print JSON");
    command->callback([given, &status] { status = run(*given); });
}

}  // namespace quorum_tool
