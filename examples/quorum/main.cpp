// SPDX-License-Identifier: BSL-1.0

// Chooses and checks quorums.
//
//   quorum check -n 5 -r 2 -w 3
//   quorum staleness -n 3 -r 1 -w 1 --delays measured.csv --svg curve.svg
//   quorum staleness -n 3 --front --model disk --svg front.svg
//   quorum pacelc -r 3 -w 3 --zones 3,2 --across 40
//   quorum optimize "a*b + c*d" --capacity a=4000/2000,b=1000,c=2000,d=2000 --reads 0.9
//   quorum search a,b,c,d,e --resilience 1 --reads 0.5
//
// Exit status: 1 if `check` finds a fault, 2 for bad input.

#include <cstddef>
#include <string>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <CLI/CLI.hpp>

#include "common/arguments.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "quorum/cell.hpp"
#include "quorum/cluster.hpp"
#include "quorum/commands.hpp"
#include "quorum/table.hpp"

namespace {

using namespace quorum_tool;

void add_check(CLI::App& app, check_request& q, int& status) {
    auto* const command = examples::add_subcommand(
        app, "check",
        {.summary = "Reports the consistency and availability of N, R and W.",
         .details = "It checks that read and write quorums intersect, and counts the failures that "
                    "they tolerate. The exit status is 1 if it finds a fault in the configuration.",
         .example = "quorum check -n 3 -r 2 -w 2"});
    command->add_option("-n", q.sizes.n, "replication factor N, in replicas")
        ->required()
        ->check(examples::between(1U, 10'000U));
    command->add_option("-r", q.sizes.r, "read quorum R, in replicas")
        ->required()
        ->check(examples::whole_number());
    command->add_option("-w", q.sizes.w, "write quorum W, in replicas")
        ->required()
        ->check(examples::whole_number());
    command->add_flag("--sloppy", q.use.sloppy,
                      "use a sloppy quorum, in which fallback nodes respond for primary replicas");
    command
        ->add_option("--pr", q.use.pr, "with --sloppy, the number of primary replicas among the R")
        ->capture_default_str()
        ->check(examples::whole_number());
    command
        ->add_option("--pw", q.use.pw, "with --sloppy, the number of primary replicas among the W")
        ->capture_default_str()
        ->check(examples::whole_number());
    command->add_flag("--write-back", q.use.write_back,
                      "a read writes its result back to W replicas before it returns");
    command->add_option("--up", q.up, "probability that a node is up")
        ->check(examples::between(0.0, 1.0))
        ->capture_default_str();
    command->add_flag("--json", q.json, "print JSON");
    command->callback([&] { status = check(q); });
}

void add_table_options(CLI::App& command, table_options& table, CLI::Option* delays) {
    command
        .add_option("--column", table.column,
                    "column of the delays: a name, a number from 1, or all")
        ->default_str("detected")
        ->check(examples::not_empty())
        ->needs(delays);
    command
        .add_option("--unit", table.unit, "unit of numbers that have none: ns, us, ms, s or min")
        ->default_str("that of the header, or else ms")
        ->check([](const std::string& unit) {
            return find_unit(unit) != nullptr
                       ? ""
                       : examples::shown(unit) + ": expected ns, us, ms, s or min";
        })
        ->needs(delays);
    command.add_option("--counts", table.counts, "frequency column of a histogram, or none")
        ->default_str("detected")
        ->check(examples::not_empty())
        ->needs(delays);
    command.add_option("--separator", table.separator, "cell separator")
        ->default_str("detected")
        ->check(examples::one_of(separator_names()))
        ->needs(delays);
    command.add_option("--decimal", table.decimal, "decimal separator")
        ->default_str("detected")
        ->check(examples::one_of({"point", "comma"}))
        ->needs(delays);
    command
        .add_option("--numeric-header", table.numeric_header,
                    "whether the first row with numbers names the columns")
        ->default_str("detected")
        ->check(examples::one_of({"yes", "no"}))
        ->needs(delays);
}

void add_staleness(CLI::App& app, staleness_request& q, int& status) {
    auto* const command = examples::add_subcommand(
        app, "staleness",
        {.summary = "Simulates stale reads and latencies for N, R and W.",
         .details = "It estimates how soon after a write a read sees it, by the method of "
                    "probabilistically bounded staleness (PBS).\n"
                    "A file of delays is a list of numbers or a table: delimited text, JSON Lines, "
                    "a JSON array, or the output of psql, mysql, pandas or Excel. Nested JSON "
                    "values are not read. The encoding may be UTF-8, UTF-16 or Windows-1252. Units "
                    "may be in the header or in the cells, as in delay_ms or 0.8 ms. Delays are "
                    "one-way. A column named rtt, ping or round trip is halved, unless its name "
                    "also says half or one way.\n"
                    "The one column that looks like a delay is read. If the file is ambiguous, the "
                    "error names the option to add. Check the first line of the output, which "
                    "shows what was read: in a file of one column, an unknown word on the first "
                    "line is taken as the header.\n"
                    "A first row such as 0,1 may be the column labels of pandas. It is read as "
                    "data, with a warning, until you pass --numeric-header. After an unnamed "
                    "index, as in \",0,1\", it is the header. A number in --column is a position, "
                    "so the label 1 is column 3 there.\n"
                    "A row with a timeout, NaN, an empty cell, a negative number or a footer is an "
                    "error, and a leading # skips a line. Replace a timeout with its duration "
                    "instead of deleting it, or the tail will be too short. The counts of a "
                    "histogram may add up to 10000000.\n"
                    "A file may have up to 512 MiB, and a line up to 128 MiB.",
         .example = "quorum staleness -n 3 -r 1 -w 1 --model ssd"});
    command->add_option("-n", q.sizes.n, "replication factor N, in replicas")
        ->check(examples::between(1U, 64U))
        ->capture_default_str();
    auto* const r = command->add_option("-r", q.sizes.r, "read quorum R, in replicas")
                        ->check(examples::whole_number())
                        ->capture_default_str();
    auto* const w = command->add_option("-w", q.sizes.w, "write quorum W, in replicas")
                        ->check(examples::whole_number())
                        ->capture_default_str();
    command->add_flag("--front", q.front, "compare all R and W, and mark the Pareto front")
        ->excludes(r)
        ->excludes(w);
    auto* const model = command->add_option("--model", q.model, "published model of one-way delays")
                            ->check(examples::one_of(model_names()))
                            ->capture_default_str();
    auto* const delays =
        command
            ->add_option(
                "--delays", q.delays,
                "file of measured one-way delays, as a list or a table; - is standard input")
            ->default_str("those of --model")
            ->type_name("FILE")
            ->check(examples::not_empty("the name of a file, or no option"))
            ->excludes(model);
    command
        ->add_option("--write-delays", q.write_delays,
                     "file of measured one-way delays for write requests")
        ->default_str("those of --delays")
        ->type_name("FILE")
        ->check(examples::not_empty("the name of a file, or no option"))
        ->needs(delays);
    add_table_options(*command, q.table, delays);
    command
        ->add_option("--distance", q.distance,
                     "extra one-way delay to each replica but the nearest, in ms")
        ->capture_default_str()
        ->check(examples::between(0.0, 1e9));
    command->add_option("--trials", q.trials, "number of trials, each with one write and one read")
        ->check(examples::between(std::size_t{1}, std::size_t{100'000'000}))
        ->capture_default_str();
    command
        ->add_option("--seed", q.seed,
                     "seed of the simulation; the same seed gives the same result")
        ->check(examples::whole_number())
        ->capture_default_str();
    command->add_flag("--json", q.json, "print JSON");
    command->add_option("--svg", q.svg, "draw the result into this SVG file")
        ->default_str("none")
        ->type_name("FILE")
        ->check(examples::writable_file());
    command->callback([&] { status = show_staleness(q); });
}

void add_pacelc(CLI::App& app, pacelc_request& q, int& status) {
    auto* const command = examples::add_subcommand(
        app, "pacelc",
        {.summary = "Classifies a deployment across zones by PACELC.",
         .details = "It reports which zones stay available in a network partition, and the latency "
                    "of reads and writes without one.",
         .example = "quorum pacelc -r 3 -w 3 --zones 3,2 --across 40"});
    auto* const r = command->add_option("-r", q.r, "read quorum R, in replicas")
                        ->check(examples::whole_number())
                        ->capture_default_str();
    auto* const w = command->add_option("-w", q.w, "write quorum W, in replicas")
                        ->check(examples::whole_number())
                        ->capture_default_str();
    auto* const read =
        command->add_option("--read", q.read_level, "Cassandra's consistency level for reads")
            ->default_str("the quorum of -r")
            ->check(examples::one_of(level_names()));
    auto* const write =
        command->add_option("--write", q.write_level, "Cassandra's consistency level for writes")
            ->default_str("the quorum of -w")
            ->check(examples::one_of(level_names()));
    read->excludes(r)->needs(write);
    write->excludes(w)->needs(read);
    command->add_option("--zones", q.zones, "number of replicas in each zone, as 3,2")
        ->default_str(fmt::to_string(fmt::join(q.zones, ",")))
        ->delimiter(',')
        ->check(examples::between(0U, 64U));
    command->add_option("--within", q.within, "one-way delay within a zone, in ms")
        ->check(examples::between(0.0, 1e9))
        ->capture_default_str();
    auto* const across =
        command->add_option("--across", q.across, "one-way delay between zones, in ms")
            ->check(examples::between(0.0, 1e9))
            ->capture_default_str();
    command->add_flag("--json", q.json, "print JSON");
    command->callback([&q, &status, across] {
        if (across->count() > 0 && q.zones.size() == 1)
            warn("--across has no effect with one zone");
        status = show_pacelc(q);
    });
}

int run(int argc, char** argv) {
    CLI::App app{"", "quorum"};
    examples::set_help_text(
        app,
        {.summary = "Checks and sizes read and write quorums for replicated data.",
         .details = "It covers Dynamo-style N, R and W, and general quorum systems such as grids.\n"
                    "The exit status is 1 if quorum check finds a fault, and 2 for invalid input.",
         .example = "quorum check -n 5 -r 3 -w 3"});
    app.require_subcommand(1);
    int status = 0;
    check_request check;
    staleness_request staleness;
    pacelc_request pacelc;
    add_check(app, check, status);
    add_staleness(app, staleness, status);
    add_pacelc(app, pacelc, status);
    add_optimize(app, status);
    add_search(app, status);
    try {
        if (const auto ended = examples::parse(app, argc, argv)) return *ended;
    } catch (const bad_argument& error) {
        return examples::report_error("quorum", error.what());
    }
    return status;
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("quorum", run, argc, argv); }
