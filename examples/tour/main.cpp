// SPDX-License-Identifier: BSL-1.0

// The tour: eleven chapters, each of which runs one part of the library and prints one screen of 24 lines by 80 columns.
// This file holds the table of chapters, their common layout and the command line.

#include <cstddef>
#include <cstdio>
#include <filesystem>
#include <iterator>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include "common/arguments.hpp"
#include "common/file.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "common/text_input.hpp"
#include "tour/chapters.hpp"

namespace {

struct chapter {
    std::string_view title;
    std::string_view problem;
    tour::report (*run)(const tour::run_options&);
    std::string_view header;
    std::string_view page;
    std::string_view diagram{};  // The default SVG file, if the chapter draws.
};

constexpr chapter chapters[] = {
    {.title = "Time-ordered ids: Snowflake, ULID and UUIDv7",
     .problem = "Many machines must create unique ids that sort by time, without asking a central "
                "counter.",
     .run = tour::id_layouts,
     .header = "include/coterie/id/ulid.hpp, include/coterie/id/uuid.hpp",
     .page = "docs/id.md, docs/snowflake.md"},
    {.title = "Monotonic id generators and clock regression",
     .problem = "An id that is made from the time can repeat when the clock steps back, for "
                "example after an NTP correction.",
     .run = tour::monotonic_ids,
     .header = "include/coterie/id/snowflake_generator.hpp",
     .page = "docs/snowflake.md"},
    {.title = "CRDTs: an OR-Map of OR-Counters",
     .problem = "Replicas that accept edits during a network partition must merge them later "
                "without losing any.",
     .run = tour::crdts,
     .header = "include/coterie/crdt/or_map.hpp",
     .page = "docs/crdt.md"},
    {.title = "Quorums: N, R, W and stale reads",
     .problem = "A read can miss the latest write if the two reach different replicas.",
     .run = tour::quorums,
     .header = "include/coterie/quorum/nrw.hpp",
     .page = "docs/quorum.md"},
    {.title = "Exponential backoff with jitter, retry budget and circuit breaker",
     .problem = "Retries multiply the load on a server, and can keep it overloaded long after a "
                "short outage.",
     .run = tour::retries,
     .header = "include/coterie/retry/backoff.hpp",
     .page = "docs/retry.md, docs/overload.md"},
    {.title = "SWIM membership and split brain",
     .problem = "Each side of a network partition sees the other as failed, so both may go on as "
                "the cluster (split brain).",
     .run = tour::split_brain,
     .header = "include/coterie/membership/swim.hpp",
     .page = "docs/membership.md, docs/split-brain.md"},
    {.title = "Eventual consistency: sloppy quorums and hinted handoff",
     .problem = "A store that cannot reach a quorum must either reject a write or risk stale "
                "reads.",
     .run = tour::sloppy_quorums,
     .header = "include/coterie/replication/replicated_map.hpp",
     .page = "docs/replication.md"},
    {.title = "Raft consensus: leader election and log replication",
     .problem = "Replicas must apply the same commands in the same order, even when their leader "
                "crashes or is cut off.",
     .run = tour::raft,
     .header = "include/coterie/consensus/replicated.hpp",
     .page = "docs/consensus.md",
     .diagram = "leader.svg"},
    {.title = "Distributed locks: leases and fencing tokens",
     .problem = "A paused client can lose its lock, resume, and overwrite newer data.",
     .run = tour::fencing_tokens,
     .header = "include/coterie/coordination/fencing_token.hpp",
     .page = "docs/coordination.md"},
    {.title = "Deterministic simulation: a network partition, replayed",
     .problem = "A bug that depends on timing and faults is hard to reproduce.",
     .run = tour::simulation,
     .header = "include/coterie/sim/world.hpp",
     .page = "docs/sim.md",
     .diagram = "tour.svg"},
    // Scripts name chapters by their numbers, so a new chapter goes last.
    {.title = "Logical clocks: Lamport, hybrid and vector clocks",
     .problem = "Machines' clocks disagree, so a reply can get an earlier time than its question.",
     .run = tour::logical_clocks,
     .header = "include/coterie/causality.hpp",
     .page = "docs/causality.md"},
};

constexpr std::size_t number_of_partition = 10;

constexpr std::size_t screen_width = 80;
constexpr std::size_t label_width = 9;

/// Prints a label, and beside it a paragraph that is wrapped to the screen.
void print_paragraph(std::string_view label, std::string_view text) {
    std::istringstream lines(examples::wrapped(std::string(text), screen_width - label_width));
    for (std::string line; std::getline(lines, line);) {
        fmt::print("{:{}}{}\n", label, label_width, line);
        label = "";
    }
}

/// Prints a line that is never wrapped, so that a path can be copied from it.
void print_path(std::string_view label, std::string_view path) {
    fmt::print("{:{}}{}\n", label, label_width, examples::for_terminal(path));
}

void print_title(std::string_view title) { fmt::print("{}\n{:=<{}}\n", title, "", title.size()); }

void print_table(const std::string& table) {
    std::istringstream lines(table);
    for (std::string line; std::getline(lines, line);) {
        const std::string_view indent = line.empty() ? "" : "  ";
        fmt::print("{}{}\n", indent, line);
    }
}

/// Runs and prints chapters, and remembers the files that they drew.
class chapter_printer {
public:
    explicit chapter_printer(const tour::run_options& options) : options_(options) {}

    /// An empty `diagram` selects the chapter's default file.
    void print(std::size_t number, std::string_view diagram) {
        const chapter& current = chapters[number - 1];
        const tour::report report = current.run(options_);

        print_title(fmt::format("Chapter {}. {}", number, current.title));
        print_paragraph("Problem:", current.problem);
        print_paragraph("Setup:", report.setup);
        fmt::print("\n");
        print_table(report.table);
        fmt::print("\n");
        print_paragraph("Result:", report.result);
        if (!current.diagram.empty()) {
            save_diagram(std::string(diagram.empty() ? current.diagram : diagram), report.svg);
        }
        print_path("Header:", current.header);
        print_path("Page:", current.page);
    }

    [[nodiscard]] const std::vector<std::string>& diagrams() const noexcept { return diagrams_; }

private:
    void save_diagram(const std::string& path, std::string_view svg) {
        if (!examples::try_write_file(path, svg)) {
            print_path("Diagram:", path + " cannot be written");
            return;
        }
        print_path("Diagram:", path);
        diagrams_.push_back(path);
    }

    tour::run_options options_;
    std::vector<std::string> diagrams_;
};

/// Returns a path that is valid in any folder. `./dev demo` runs the tour in the build tree, away from the user's shell.
std::string full_path(const std::string& path) {
    return examples::for_terminal(std::filesystem::absolute(path).lexically_normal().string());
}

/// Returns the command that starts the tour again. A name without a slash was found through PATH.
std::string command_of(const std::string& program) {
    return program.contains('/') ? full_path(program) : examples::for_terminal(program);
}

void print_opening(std::string_view command) {
    print_title("A tour of coterie");
    fmt::print(R"(coterie is a header-only C++20 library of distributed-systems primitives: ids,
logical clocks, CRDTs, quorums and retries. On these it builds Raft, SWIM,
replication and locks. You inject time, randomness and I/O, so the same code
runs on real sockets and in a deterministic simulation.

Each of the {} chapters runs one part of the library, and fits one screen.
To run one chapter alone:
  {} --chapter 8
)",
               std::size(chapters), command);
}

void print_closing(std::string_view command, const std::vector<std::string>& diagrams) {
    print_title("What to try next");
    fmt::print(R"(Compile a small program, then change it. From the root of the repository:
  g++ -std=c++20 -I include examples/quickstart/crdt.cpp -o build/my_cart
  build/my_cart

Use the other commands, also from the root:
  ./dev bench      runs the benchmarks
  ./dev examples   builds the command-line tools into build/examples/bin
  ./dev docs       builds the manual and the API reference as an offline site

List the chapters, or repeat chapter 2 with the system's clock and entropy:
  {0} --list
  {0} --chapter 2 --live
)",
               command);
    if (diagrams.empty()) return;
    fmt::print("\nOpen this run's space-time diagrams in a browser:\n");
    for (const std::string& diagram : diagrams) fmt::print("  {}\n", full_path(diagram));
}

void print_whole_tour(chapter_printer& printer, std::string_view command,
                      std::string_view diagram) {
    print_opening(command);
    for (std::size_t number = 1; number <= std::size(chapters); ++number) {
        fmt::print("\n\n");
        // Two chapters draw, and one file holds one drawing.
        printer.print(number, number == number_of_partition ? diagram : "");
    }
    fmt::print("\n\n");
    print_closing(command, printer.diagrams());
}

int run(int argc, char** argv) {
    CLI::App app{"", "tour"};
    examples::set_help_text(
        app, {.summary = "Runs a tour of coterie in eleven chapters.",
              .details = "They show ids, CRDTs, quorums, retries, SWIM, replication, Raft, fencing "
                         "tokens, deterministic simulation and logical clocks.",
              .example = "tour --chapter 8 --diagram raft.svg"});
    bool list = false;
    std::size_t number = 0;
    tour::run_options options;
    std::string diagram;
    app.add_flag("--list", list, "print the chapters' numbers and titles, and run nothing");
    app.add_option("--chapter", number, "run this chapter only; default all")
        ->check(examples::between(std::size_t{1}, std::size(chapters)))
        ->excludes("--list");
    app.add_flag("--live", options.live,
                 "generate the ids of chapter 2 from the system's clock and entropy; default a "
                 "fixed time and seed");
    app.add_option("--diagram", diagram,
                   "the SVG file for the space-time diagram of chapter 10, or of --chapter 8; "
                   "default tour.svg, or leader.svg for chapter 8")
        ->type_name("FILE")
        ->check(examples::writable_file());
    if (const auto status = examples::parse(app, argc, argv)) return *status;
    if (!diagram.empty() && number != 0 && chapters[number - 1].diagram.empty())
        fmt::print(stderr, "tour: --diagram {}: not written, since chapter {} draws nothing\n",
                   examples::for_terminal(diagram), number);

    if (list) {
        for (std::size_t i = 0; i < std::size(chapters); ++i) {
            fmt::print("{:>2}  {}\n", i + 1, chapters[i].title);
        }
        return 0;
    }
    chapter_printer printer(options);
    if (number == 0) {
        print_whole_tour(printer, command_of(argv[0]), diagram);
    } else {
        printer.print(number, diagram);
    }
    return 0;
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("tour", run, argc, argv); }
