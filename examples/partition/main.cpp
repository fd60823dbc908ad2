// SPDX-License-Identifier: BSL-1.0

// Plays a script of faults on five nodes of a replicated store, and says what each part of it does meanwhile.
//
//   partition                             a partition down the middle, both sides writing, healing
//   partition --print-script > my.faults  a script to begin with
//   partition --script my.faults --seed 2

#include <cstddef>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <coterie/core/text.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/parse_fault_script.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/trace/trace.hpp>

#include "common/arguments.hpp"
#include "common/file.hpp"
#include "common/help.hpp"
#include "common/partition.hpp"
#include "common/program.hpp"
#include "common/text_input.hpp"

namespace {

using namespace coterie;

int fail(const std::string& why) { return examples::report_error("partition", why); }

/// The built-in script names five nodes. For fewer, it parts those that there are.
std::string built_in_script(trace::node_id nodes) {
    std::string text = examples::example_fault_script;
    if (nodes >= 5) return text;
    constexpr std::string_view five = "n1 n2 | n3 n4 n5";
    const char* const groups = nodes == 4 ? "n1 n2 | n3 n4" : nodes == 3 ? "n1 | n2 n3" : "n1 | n2";
    text.replace(text.find(five), five.size(), fmt::format("{:{}}", groups, five.size()));
    for (std::size_t at = 0; nodes == 2 && (at = text.find("n3")) != text.npos;)
        text.replace(at, 2, "n2");
    return text;
}

int play(const examples::partition_options& options, const std::string& svg) {
    if (svg.empty()) {
        fmt::print("{}", examples::play_partition(options));
        return 0;
    }
    trace::trace recorder;
    fmt::print("{}", examples::play_partition(options, &recorder));
    examples::write_file(svg, examples::draw_faults(options, recorder));
    fmt::print("\nThe messages around each fault are drawn in {}\n", examples::for_terminal(svg));
    return 0;
}

int run(int argc, char** argv) {
    CLI::App app{"", "partition"};
    examples::set_help_text(
        app, {.summary = "Simulates network partitions, crashes and message loss in a replicated "
                         "store, from a fault script.",
              .details = "Each node has a CRDT (an OR-Set) that accepts writes on both sides of a "
                         "partition, and a register that needs a majority quorum. The output shows "
                         "which writes succeed, and whether the replicas converge.\n"
                         "A script may have up to 32 MiB.",
              .example = "partition --nodes 3 --svg partition.svg"});
    examples::partition_options options;
    std::string script;
    std::string svg;
    bool wants_script = false;
    app.add_option("--seed", options.seed,
                   "seed of the simulation; the same seed gives the same result")
        ->check(examples::whole_number())
        ->capture_default_str();
    app.add_option("--nodes", options.nodes, "number of nodes")
        ->capture_default_str()
        ->check(examples::between(2, 20));
    app.add_option("--script", script, "file with the fault script")
        ->default_str("the built-in script")
        ->type_name("FILE")
        ->check(examples::not_empty("the name of a file, or no option"));
    app.add_option("--svg", svg, "draw the second around each fault into this SVG file")
        ->default_str("none")
        ->type_name("FILE")
        ->check(examples::writable_file());
    app.add_flag("--print-script", wants_script, "print the built-in script")
        ->excludes("--script")
        ->excludes("--svg");
    if (const auto status = examples::parse(app, argc, argv)) return *status;
    if (wants_script) {
        fmt::print("{}", built_in_script(options.nodes));
        return 0;
    }
    const std::string text =
        script.empty()
            ? built_in_script(options.nodes)
            : examples::with_plain_spaces(examples::read_text(script, examples::most_script_bytes));
    auto faults = sim::parse_fault_script(text, sim::node_names(options.nodes));
    if (!faults.has_value())
        return fail(fmt::format("{}, {}", script.empty() ? "the built-in script" : script,
                                to_string(faults.error())));
    options.faults = *std::move(faults);
    for (const sim::fault& fault : options.faults.faults) {
        if (fault.kind == sim::fault_kind::burst)
            return fail(
                fmt::format("{}: a burst needs sim::test; expected a fault, as crash n1", script));
        // These nodes run on no host, so they have no life cycle for an operator to act on.
        if (!sim::detail::is_action(fault.kind)) continue;
        std::string action;
        fault.append_what(action);
        return fail(fmt::format(
            "{}: {}: an operator's action needs sim::test; expected a fault, as crash n1", script,
            action));
    }
    if (options.faults.faults.empty())
        fmt::print(stderr,
                   "partition: {}: running without faults; a fault looks like: at 3s crash n1\n",
                   examples::for_terminal(script));
    if (examples::length_of(options) > std::chrono::minutes(10))
        return fail("the script goes on for longer than ten minutes");
    return play(options, svg);
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("partition", run, argc, argv); }
