// SPDX-License-Identifier: BSL-1.0

// Explains ids: what kind they are, when they were made, and what each of their bits says. And makes new
// ones.
//
//   id explain 01ARZ3NDEKTSV4RRFFQ69G5FAV
//   id explain 1541815603606036480 --kind twitter
//   grep -o '[0-9A-Z]\{26\}' app.log | id explain --json
//   id layouts
//   id mint ulid -n 5
//   id mint snowflake --layout discord --worker 3 --mark worker-3.mark

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <coterie/core/printable.hpp>

#include "common/arguments.hpp"
#include "common/explain.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "common/text_input.hpp"
#include "common/time_text.hpp"
#include "id/id_lines.hpp"
#include "id/identify.hpp"
#include "id/mint.hpp"

namespace {

using examples::explanation;
using nlohmann::ordered_json;

using examples::bad_input;

enum class style {
    drawings,
    lines,
    json
};

ordered_json to_json(const explanation& e) {
    ordered_json fields = ordered_json::array();
    for (const auto& f : e.fields) {
        fields.push_back({{"name", f.name}, {"bits", f.bits}, {"value", f.value}});
    }
    ordered_json json{{"kind", e.kind}, {"id", e.text}};
    if (e.time) {
        json["time"] = examples::time_text(*e.time);
        json["unix_ms"] = e.time->time_since_epoch().count();
        json["is_future"] = e.is_future;
    }
    json["fields"] = std::move(fields);
    json["bytes"] = examples::hex(e.bytes);
    json["notes"] = e.notes;
    return json;
}

/// One line of valid UTF-8, without control characters.
std::string visible(std::string_view text) {
    std::string shown;
    coterie::append_printable(shown, examples::for_terminal(text));
    return shown;
}

void print_refusal(std::string_view text, const id_tool::refusal& r) {
    constexpr std::size_t longest = 64;
    if (text.empty()) return fmt::print(stderr, "id: \"\": empty; expected an id\n");
    // Returns the characters that end before a byte.
    const auto before = [text](std::size_t end) {
        while (end > 0 && end < text.size() && (text[end] & 0xC0) == 0x80) --end;
        return visible(text.substr(0, end));
    };
    const std::string shown = before(longest) + (text.size() > longest ? "..." : "");
    const std::size_t caret = coterie::columns(before(std::min(r.position, longest)));
    fmt::print(stderr, "id: {}   not {} {}: {} at position {}\n{:>{}}\n", shown,
               r.kind.starts_with('O') ? "an" : "a", r.kind, r.reason, r.position, "^", caret + 5);
}

/// How texts are read.
struct question {
    std::string kind;
    std::optional<examples::id::sys_milliseconds> now;  // the clock's, where there is none
};

/// The start of a day like 2026-01-31.
std::optional<examples::id::sys_milliseconds> read_day(const std::string& text) {
    int year = 0;
    unsigned month = 0, day = 0;
    char rest = 0;
    // A shorter year is ambiguous: 25-12-26 may begin with the day.
    if (text.find('-') != 4 || text.find_first_not_of("0123456789-") != text.npos) return {};
    if (std::sscanf(text.c_str(), "%4d-%2u-%2u%c", &year, &month, &day, &rest) != 3) return {};
    const std::chrono::year_month_day date{std::chrono::year(year), std::chrono::month(month),
                                           std::chrono::day(day)};
    if (!date.ok()) return {};
    return std::chrono::sys_days(date);
}

/// Prints the verdict on one text. Returns whether it was an id.
bool print_verdict(std::string_view text, const id_tool::verdict& v, style how) {
    if (how == style::json) {
        ordered_json json{{"text", visible(text)}};
        if (v.refused) {
            json["error"] = {{"kind", v.refused->kind},
                             {"reason", v.refused->reason},
                             {"position", v.refused->position}};
        } else {
            json["candidates"] = ordered_json::array();
            for (const auto& e : v.candidates) json["candidates"].push_back(to_json(e));
        }
        fmt::print("{}\n", json.dump());
        return !v.refused;
    }
    if (v.refused) {
        std::fflush(stdout);
        print_refusal(text, *v.refused);
        return false;
    }
    if (how == style::drawings && v.candidates.size() == 1) {
        fmt::print("{}", examples::draw(v.candidates.front()));
        return true;
    }
    const bool ambiguous = v.candidates.size() > 1;
    if (ambiguous) fmt::print("{}   has {} possible formats:\n", text, v.candidates.size());
    for (const auto& e : v.candidates) {
        fmt::print("{}{}\n", ambiguous ? std::string("   ") : fmt::format("{:<36} ", e.text),
                   examples::summary(e));
    }
    if (ambiguous && how == style::drawings)
        fmt::print("\nPass --kind NAME to see the bits of one format.\n");
    return true;
}

bool answer(std::string_view text, const question& q, style how) {
    const auto clock = std::chrono::system_clock::now();
    const auto now = q.now.value_or(std::chrono::floor<std::chrono::milliseconds>(clock));
    return print_verdict(text, id_tool::identify(text, q.kind, now), how);
}

/// A stream of ids may be endless. Other input is refused after this many lines without an id or a header.
constexpr std::size_t most_lines_without_id = 100'000;

int explain(const std::vector<std::string>& arguments, const question& q, bool json, bool draw) {
    std::vector<std::string> texts;
    for (const std::string& argument : arguments) {
        if (argument.empty()) texts.emplace_back();
        for (std::string& text : id_tool::ids_in(argument)) texts.push_back(std::move(text));
    }
    const style how = json                        ? style::json
                      : draw || texts.size() == 1 ? style::drawings
                                                  : style::lines;
    bool all_good = true, any = false, has_ids = false;
    const auto answer_all = [&](const std::vector<std::string>& some) {
        for (const std::string& text : some) {
            const bool is_id = answer(text, q, how);
            all_good = all_good && is_id;
            has_ids = has_ids || is_id;
        }
        any = any || !some.empty();
    };
    answer_all(texts);
    std::size_t lines_read = 0;
    id_tool::id_lines lines([&] {
        std::fflush(stdout);  // A pipe gets each answer before the tool waits for more input.
        std::string more = examples::with_plain_spaces(examples::read_input_lines());
        if (!has_ids && !more.empty() && ++lines_read > most_lines_without_id)
            throw examples::text_error(fmt::format(
                "no id or header within the limit of {} lines; check that it is the right input",
                most_lines_without_id));
        return more;
    });
    while (const auto found = arguments.empty() ? lines.next() : std::nullopt) {
        has_ids = has_ids || lines.has_header();
        answer_all(found->ids);
        if (!found->warning.empty())
            fmt::print(stderr, "id: {}: {}\n", visible(coterie::clipped(found->text, 64)),
                       found->warning);
        if (found->error.empty()) continue;
        const id_tool::refusal why{"row of the table", found->error, found->text.size()};
        print_verdict(found->text, {.candidates = {}, .refused = why}, how);
        all_good = false;
        any = true;
    }
    if (!any) {
        fmt::print(
            stderr,
            "id: nothing to explain: give ids as arguments or one a line on standard input\n");
        return bad_input;
    }
    return all_good ? 0 : bad_input;
}

void print_layouts() {
    fmt::print("{:<14} {:<25} {:<25} {}\n", "layout", "first", "last",
               "fields, from the highest bit");
    examples::for_each_layout([]<class Layout>() {
        using snowflake = examples::id::snowflake<Layout>;
        std::string fields;
        for (const auto& f : Layout::fields) fields += fmt::format(" {}:{}", f.name, f.bits);
        const auto last = snowflake::from_value(snowflake::max_value)->timestamp();
        fmt::print("{:<14} {:<25} {:<25}{}\n", Layout::name, examples::time_text(Layout::epoch),
                   examples::time_text(last), fields);
    });
}

/// `id mint`, with a command for each kind, so that each takes its own options and no others.
CLI::App* add_mint(CLI::App& app, id_tool::mint_request& request) {
    constexpr std::size_t most = 1'000'000'000;
    auto* const mint = examples::add_subcommand(
        app, "mint",
        {.summary = "Generates new ids, one per line.", .example = "id mint uuid-v7 --count 3"});
    mint->require_subcommand(1);
    const auto add = [&](const char* kind, const examples::help_text& help) {
        auto* const command = examples::add_subcommand(*mint, kind, help);
        command->add_option("-n,--count", request.count, "number of ids")
            ->check(examples::between(std::size_t{1}, most))
            ->capture_default_str();
        command->callback([&request, kind] { request.kind = kind; });
        return command;
    };
    const auto add_increment = [&](CLI::App* command) {
        command
            ->add_option("--increment", request.increment,
                         "step between ids of the same millisecond")
            ->check(examples::one_of({"random", "one"}))
            ->default_str("random");
    };
    auto* const ulid = add("ulid", {.summary = "Generates monotonic ULIDs, which sort by time.",
                                    .example = "id mint ulid --count 3"});
    add_increment(ulid);
    auto* const v7 =
        add("uuid-v7", {.summary = "Generates UUIDs of version 7 (RFC 9562), which sort by time.",
                        .example = "id mint uuid-v7 --count 3 --method counter"});
    add_increment(v7);
    request.method = "random";
    v7->add_option(
          "--method", request.method,
          "monotonicity method of RFC 9562, section 6.2, where a counter always steps by one")
        ->check(examples::one_of(id_tool::v7_methods()))
        ->capture_default_str();
    add("uuid-v4", {.summary = "Generates random UUIDs of version 4 (RFC 9562).",
                    .example = "id mint uuid-v4 --count 3"});

    auto* const snowflake = add(
        "snowflake",
        {.summary = "Generates Snowflake ids for one worker.",
         .details =
             "A Snowflake packs a timestamp, a worker id and a sequence number into one integer.",
         .example =
             "id mint snowflake --layout twitter --worker 3 --mark worker-3.mark --new-mark"});
    request.start = "zero";
    snowflake->add_option("--layout", request.layout, "bit layout and epoch")
        ->check(examples::one_of(examples::layout_names()))
        ->required();
    snowflake
        ->add_option("--worker", request.worker,
                     "worker id, which no other process may use; in a layout without that field, "
                     "the value of its only node field; required, unless --field is given or the "
                     "layout has no node field")
        ->check(examples::whole_number());
    snowflake->add_option("--field", request.fields, "another node field, as process=1")
        ->default_str("0 for each field");
    snowflake
        ->add_option("--start", request.start,
                     "first sequence number in each tick of the timestamp")
        ->check(examples::one_of(id_tool::sequence_starts()))
        ->capture_default_str();
    snowflake
        ->add_option("--mark", request.mark,
                     "file with the worker's high-water mark, which keeps other runs from "
                     "repeating ids; required, unless --no-mark is given")
        ->check(examples::not_empty());
    snowflake
        ->add_flag("--new-mark", request.is_new_mark,
                   "create the file of --mark, for a worker that has generated no ids yet")
        ->needs("--mark");
    snowflake
        ->add_flag("--no-mark", request.has_no_mark,
                   "accept that ids repeat if two runs overlap, or if the clock goes back")
        ->excludes("--mark");
    return mint;
}

int run(int argc, char** argv) {
    CLI::App app{"", "id"};
    examples::set_help_text(
        app, {.summary = "Decodes and generates unique ids: Snowflake, ULID and UUID.",
              .details = "It also decodes KSUID, ObjectId, TSID, TypeID and other formats.",
              .example = "id explain 01ARZ3NDEKTSV4RRFFQ69G5FAV"});
    app.require_subcommand(1);
    auto* const explain_command = examples::add_subcommand(
        app, "explain",
        {.summary = "Decodes ids into their format, timestamp and bit fields.",
         .details =
             "One id is drawn bit by bit. Several ids, or those from standard input, get "
             "one line each. A TypeID without a prefix looks like a ULID, and needs --kind "
             "typeid.\n"
             "Standard input may have one id per line, a JSON array, JSON Lines, CSV, or a table "
             "of psql or mysql. Quotes, UUID(...) and ObjectId(...) are stripped.\n"
             "In a table or a JSON object, the ids are in the columns named like id, uuid or "
             "order_id. A row without such a column is an error. Up to 20 lines of text above the "
             "header are skipped as a title, with a warning. A line does not count as a title if "
             "it has a malformed id. Nor does a first line that is one word in lower case.\n"
             "Under a pandas header without names, such as \",0\", the labelled columns are read, "
             "and the index only if it looks like ids. Without a header, every cell is an id, and "
             "any number is a valid Snowflake. A number that may be a label or an index causes a "
             "warning. Name the column id to avoid this.\n"
             "Standard input may be endless, but must have an id or a header in its first "
             "100000 lines. A line or a row may have up to 128 MiB, and a row up to 1000000 "
             "lines. UTF-16 is read as a whole, up to 512 MiB.",
         .example = "id explain 1541815603606036480 --kind twitter"});
    std::vector<std::string> texts;
    question q;
    std::string now;
    bool json = false, draw = false;
    explain_command->add_option("ids", texts, "ids to decode")
        ->default_str("standard input, as lines, CSV or JSON");
    explain_command->add_option("-k,--kind,--layout", q.kind, "decode the ids as this format only")
        ->default_str("any")
        ->check(examples::one_of(id_tool::kinds()));
    explain_command
        ->add_option("--now", now,
                     "date after which a timestamp counts as in the future, as 2026-01-31")
        ->default_str("the current time")
        ->check([&q](const std::string& text) {
            q.now = read_day(text);
            return q.now ? std::string()
                         : examples::shown(text) + ": expected a day, as 2026-01-31";
        });
    explain_command->add_flag("--json", json, "print one JSON object per line");
    explain_command->add_flag("--draw", draw, "draw the bits of each id, even if there are several")
        ->excludes("--json");
    auto* const layouts_command = examples::add_subcommand(
        app, "layouts",
        {.summary = "Lists the Snowflake layouts, with their time ranges and bit fields.",
         .example = "id layouts"});
    id_tool::mint_request request;
    const auto* const mint_command = add_mint(app, request);

    if (const auto status = examples::parse(app, argc, argv)) return *status;
    if (layouts_command->parsed()) {
        print_layouts();
        return 0;
    }
    if (mint_command->parsed()) return id_tool::mint(request);
    return explain(texts, q, json, draw);
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("id", run, argc, argv); }
