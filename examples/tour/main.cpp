// SPDX-License-Identifier: BSL-1.0

// The tour: one story in chapters, each of which shows a room of the library at work.
//
//   tour              all of it
//   tour --chapter 1  one chapter
//   tour --live       with the machine's clock and entropy, so that it prints something new each time
//   tour --list       what there is
//
// Chapters 8 and 10 draw themselves into files, leader.svg and tour.svg unless --diagram names another.

#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include "common/arguments.hpp"
#include "common/program.hpp"
#include "common/text_input.hpp"
#include "tour/chapters.hpp"

namespace {

struct chapter {
    std::string_view title;
    void (*tell)(const tour::telling&);
    bool draws = false;
};

constexpr chapter chapters[] = {
    {"Ids that explain themselves", tour::ids_explained},
    {"Ids that never repeat", tour::ids_minted},
    {"A cart that three people share", tour::a_shared_cart},
    {"How many must answer", tour::how_many_must_answer},
    {"Again, without a stampede", tour::a_herd},
    {"Who survives a split", tour::a_split_cluster},
    {"Which writes are seen", tour::which_writes_are_seen},
    {"A leader is lost", tour::a_lost_leader, true},
    {"A holder wakes up too late", tour::a_late_holder},
    {"A partition down the middle", tour::a_partition, true},
};

// The partition was chapter 6 in the first release, and the only chapter that drew. Today's chapter 6 draws nothing, so
// a command line with --chapter 6 and --diagram means the partition.
constexpr std::size_t number_of_partition = 10;
constexpr std::size_t first_number_of_partition = 6;

void tell(std::size_t index, const tour::telling& how) {
    const chapter& c = chapters[index];
    const std::string title = fmt::format("Chapter {}. {}", index + 1, c.title);
    fmt::print("{}\n{:=<{}}\n\n", title, "", title.size());
    c.tell(how);
}

int run(int argc, char** argv) {
    CLI::App app{"The tour of coterie: what its parts do, in chapters.", "tour"};
    bool list = false;
    std::size_t number = 0;
    tour::telling how;
    app.add_flag("--list", list, "print the titles of the chapters");
    app.add_option("--chapter", number, "tell this chapter only; default all")
        ->check(examples::between(std::size_t{1}, std::size(chapters)))
        ->excludes("--list");
    app.add_flag("--live", how.live, "use the machine's clock and entropy instead of the story's");
    app.add_option("--diagram", how.diagram,
                   "the SVG file of chapter 10, or of --chapter 8; default tour.svg or leader.svg")
        ->type_name("FILE")
        ->check(examples::writable_file());
    if (const auto status = examples::parse(app, argc, argv)) return *status;
    if (!how.diagram.empty() && number == first_number_of_partition) {
        fmt::print(stderr, "tour: --chapter {} with --diagram is deprecated; use --chapter {}\n",
                   number, number_of_partition);
        number = number_of_partition;
    }
    if (!how.diagram.empty() && number != 0 && !chapters[number - 1].draws)
        fmt::print(stderr, "tour: --diagram {}: not written, since chapter {} draws nothing\n",
                   examples::for_terminal(how.diagram), number);

    if (list) {
        for (std::size_t i = 0; i < std::size(chapters); ++i) {
            fmt::print("{:>2}  {}\n", i + 1, chapters[i].title);
        }
        return 0;
    }
    if (number != 0) {
        tell(number - 1, how);
        return 0;
    }
    for (std::size_t i = 0; i < std::size(chapters); ++i) {
        if (i != 0) fmt::print("\n");
        // Two chapters draw, and one file holds one drawing.
        tell(i,
             i + 1 == number_of_partition ? how : tour::telling{.live = how.live, .diagram = {}});
    }
    return 0;
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("tour", run, argc, argv); }
