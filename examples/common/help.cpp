// SPDX-License-Identifier: BSL-1.0
#include "common/help.hpp"

#include <cstddef>
#include <memory>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "common/shell.hpp"

namespace examples {

namespace {

constexpr std::size_t widest_line = 100;

/// What comes after an option, and what its checks say that they accept.
struct option_type {
    std::string name, accepted;
};

option_type type_of(const CLI::Option& option) {
    option_type type{option.get_type_name(), {}};
    if (const std::size_t at = type.name.find(":("); at != std::string::npos) {
        type.accepted = type.name.substr(at + 2, type.name.size() - at - 3);
        type.name.resize(at);
    }
    if (type.name == "UINT" || type.name == "INT" || type.name == "FLOAT") type.name = "NUMBER";
    return type;
}

/// Puts a prefix before each command of an example that runs `program`.
std::string with_prefix(std::string example, const std::string& program, std::string_view prefix) {
    example += '\n';  // A program without arguments then has a character after it too.
    for (const std::string_view before : {"\n  ", "| "}) {
        for (const char after : {' ', '\n'}) {
            const std::string plain = fmt::format("{}{}{}", before, program, after);
            std::size_t at = example.find(plain);
            while (at != std::string::npos) {
                example.insert(at + before.size(), prefix);
                at = example.find(plain, at + before.size() + prefix.size());
            }
        }
    }
    example.pop_back();
    return example;
}

bool fits_width(const std::string& text) {
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);)
        if (line.size() > widest_line) return false;
    return true;
}

bool needs_quotes(std::string_view path) { return !path.empty() && shell_path(path) != path; }

/// How a program was called: build/bin/coterie-id has the folder "build/bin/" and the prefix "coterie-".
struct invocation {
    std::string folder;
    std::string prefix;
    std::string program;

    /// Rewrites an example so that it calls the programs in the same way.
    [[nodiscard]] std::string adapt(const std::string& example) const {
        const std::string with_folder = prefix_programs(example, folder + prefix);
        if (fits_width(with_folder) && !needs_quotes(folder)) return with_folder;
        return prefix_programs(example, prefix);
    }

    [[nodiscard]] std::string prefix_programs(const std::string& example,
                                              std::string_view with) const {
        const std::string own = with_prefix(example, program, with);
        // An example that needs a server starts kv, which is installed beside the program.
        return program == "kv" ? own : with_prefix(own, "kv", with);
    }
};

class formatter : public CLI::Formatter {
public:
    explicit formatter(invocation called) : called_(std::move(called)) {}

    std::string make_description(const CLI::App* app) const override {
        std::istringstream paragraphs(app->get_description());
        std::string text;
        for (std::string paragraph; std::getline(paragraphs, paragraph);)
            text += wrapped(paragraph, widest_line) + '\n';
        return text;
    }

    std::string make_subcommand(const CLI::App* command) const override {
        const std::string description = command->get_description();
        const std::string summary = description.substr(0, description.find('\n'));
        return fmt::format("{:<{}}{}\n", "  " + command->get_name(), get_column_width(), summary);
    }

    std::string make_footer(const CLI::App* app) const override {
        const std::string footer = app->get_footer();
        return footer.empty() ? footer : called_.adapt(footer) + '\n';
    }

    std::string make_option_opts(const CLI::Option* option) const override {
        if (option->get_type_size() == 0) return {};
        std::string text = ' ' + type_of(*option).name;
        if (option->get_expected_max() == CLI::detail::expected_max_vector_size) text += " ...";
        if (option->get_required()) text += " REQUIRED";
        return text;
    }

    std::string make_option_desc(const CLI::Option* option) const override {
        std::string text = option->get_description();
        const std::string accepted = type_of(*option).accepted, first = option->get_default_str();
        if (!accepted.empty()) text += "; " + accepted;
        if (!first.empty() && first != "[]") text += "; default " + first;
        for (const CLI::Option* other : option->get_needs())
            text += "; only with " + other->get_name();
        for (const CLI::Option* other : option->get_excludes())
            text += "; not with " + other->get_name();
        return wrapped(text, widest_line - get_column_width());
    }

private:
    invocation called_;
};

void set_formatter(CLI::App& app, const invocation& called) {
    const auto ours = std::make_shared<formatter>(called);
    ours->column_width(app.get_formatter()->get_column_width());
    app.formatter(ours);
    for (CLI::App* command : app.get_subcommands([](const CLI::App*) { return true; }))
        set_formatter(*command, called);
}

}  // namespace

std::string wrapped(const std::string& text, std::size_t width) {
    std::istringstream words(text);
    std::string lines;
    std::size_t column = 0;
    for (std::string word; words >> word;) {
        const bool fits = column + 1 + word.size() <= width;
        if (column != 0) lines += fits ? ' ' : '\n';
        column = column != 0 && fits ? column + 1 + word.size() : word.size();
        lines += word;
    }
    return lines;
}

void set_help_text(CLI::App& command, const help_text& text) {
    const std::string_view details = text.details;
    command.description(
        fmt::format("{}\n{}{}\n", text.summary, details, details.empty() ? "" : "\n"));

    std::string footer = "Example:";
    std::istringstream lines(text.example);
    for (std::string line; std::getline(lines, line);) footer += "\n  " + line;
    command.footer(footer);
}

CLI::App* add_subcommand(CLI::App& parent, const std::string& name, const help_text& text) {
    CLI::App* const command = parent.add_subcommand(name);
    set_help_text(*command, text);
    return command;
}

void set_help(CLI::App& app, std::string_view called_as) {
    invocation called{.folder = "", .prefix = "", .program = app.get_name()};
    const std::size_t slash = called_as.rfind('/');
    if (slash != std::string_view::npos) called.folder = called_as.substr(0, slash + 1);

    // An installed program has a prefix, and without it the usage of `id` would name a command of the system.
    const std::string package_prefix = "coterie-";
    if (called_as.ends_with(package_prefix + called.program)) {
        called.prefix = package_prefix;
        app.name(package_prefix + called.program);
    }
    set_formatter(app, called);
}

}  // namespace examples
