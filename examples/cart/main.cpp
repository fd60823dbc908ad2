// SPDX-License-Identifier: BSL-1.0

// Plays an edit script on a shopping cart that is replicated in three ways, and shows who loses what.
//
//   cart party.cart             draws the edits and what became of them
//   cart < party.cart
//   cart --example > my.cart    a script to begin with

#include <string>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include "common/arguments.hpp"
#include "common/cart.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "common/text_input.hpp"

namespace {

int play(const std::string& name, const std::string& text) {
    const auto script = examples::read_cart_script(text);
    if (!script.has_value())
        return examples::report_error(
            "cart",
            fmt::format("{}, line {}: {}", name, script.error().line, script.error().reason));
    fmt::print("{}\n{}", examples::draw_cart_script(*script),
               examples::describe_cart_outcome(examples::play(*script)));
    return 0;
}

int run(int argc, char** argv) {
    CLI::App app{"", "cart"};
    examples::set_help_text(
        app, {.summary = "Replays concurrent edits to a replicated shopping cart, and shows which "
                         "updates are lost.",
              .details = "It compares three designs: an LWW-Register (last writer wins), siblings "
                         "under vector clocks, and a CRDT (an OR-Map of OR-Counters).\n"
                         "A script may have up to 32 MiB.",
              .example = "cart --example | cart"});
    std::string path = "-";
    bool wants_example = false;
    auto* const script =
        app.add_option("script", path, "file with the edit script")
            ->default_str("standard input")
            ->check(examples::not_empty("the name of a script, or none for standard input"));
    app.add_flag("--example", wants_example, "print a sample script")->excludes(script);
    if (const auto status = examples::parse(app, argc, argv)) return *status;
    if (wants_example) {
        fmt::print("{}", examples::example_cart_script);
        return 0;
    }
    return play(path == "-" ? "standard input" : path,
                examples::read_text(path, examples::most_script_bytes));
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("cart", run, argc, argv); }
