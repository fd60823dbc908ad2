// SPDX-License-Identifier: BSL-1.0
#include "common/program.hpp"

#include <algorithm>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <coterie/version.hpp>

#include "common/arguments.hpp"
#include "common/help.hpp"

namespace examples {

namespace {

/// The names of a program and the commands that were given: "id mint ulid".
std::string name_of(const std::vector<const CLI::App*>& given) {
    std::string name;
    for (const CLI::App* app : given) name += (name.empty() ? "" : " ") + app->get_name();
    return name;
}

/// Says what is wrong with a command line. It looks at the arguments themselves, as the texts of CLI11 differ
/// between its versions.
class complaint {
public:
    complaint(const CLI::App& app, std::span<const char* const> arguments)
        : given_{&app}, arguments_(arguments) {
        while (!given_.back()->get_subcommands().empty())
            given_.push_back(given_.back()->get_subcommands().front());
        for (const CLI::App* one : given_)
            for (const CLI::Option* option : one->get_options()) options_.push_back(option);
    }

    [[nodiscard]] std::string about(const CLI::ParseError& error) const {
        std::string text;
        if (dynamic_cast<const CLI::RequiredError*>(&error) != nullptr)
            text = missing();
        else if (dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr)
            text = unexpected(given_.front()->remaining(true));
        else if (dynamic_cast<const CLI::RequiresError*>(&error) != nullptr)
            text = needs();
        else if (dynamic_cast<const CLI::ExcludesError*>(&error) != nullptr)
            text = excludes();
        else
            text = wrong_value(error);
        return text.empty() ? error.what() : text;
    }

private:
    /// An option by the name that was given: -n, where its first name is --count.
    [[nodiscard]] std::string name_in_use(const CLI::Option& option) const {
        std::istringstream names(option.get_name(false, true));
        for (std::string name; std::getline(names, name, ',');)
            for (const std::string_view argument : arguments_)
                if (argument == name || argument.starts_with(name + '=')) return name;
        return option.get_name();
    }

    [[nodiscard]] std::string see_help() const {
        return fmt::format("; see {} --help", name_of(given_));
    }

    /// The commands that may come next: "a command: get or set"; empty where there are none.
    [[nodiscard]] std::string commands() const {
        std::vector<std::string> names;
        for (const CLI::App* command :
             given_.back()->get_subcommands([](const CLI::App*) { return true; }))
            names.push_back(command->get_name());
        return names.empty() ? "" : "a command: " + any_of(names);
    }

    [[nodiscard]] std::string missing() const {
        for (const CLI::Option* option : options_)
            if (option->get_required() && option->count() == 0)
                return fmt::format("missing {}: {}{}", option->get_name(),
                                   option->get_description(), see_help());
        if (const auto extra = given_.front()->remaining(true); !extra.empty())
            return unexpected(extra);
        return fmt::format("expected {}{}", commands(), see_help());
    }

    [[nodiscard]] std::string unexpected(const std::vector<std::string>& extra) const {
        if (extra.empty()) return {};
        const std::string& first = extra.front();
        if (first.size() > 1 && first.front() == '-')
            return fmt::format("{}: {} has no such option{}", first, name_of(given_), see_help());
        const std::string expected = commands();
        return fmt::format("{}: expected {}{}", shown(first),
                           expected.empty() ? "no argument here" : expected, see_help());
    }

    [[nodiscard]] std::string needs() const {
        for (const CLI::Option* option : options_)
            for (const CLI::Option* other : option->get_needs())
                if (option->count() > 0 && other->count() == 0)
                    return fmt::format("{}: requires {}", name_in_use(*option), other->get_name());
        return {};
    }

    [[nodiscard]] std::string excludes() const {
        for (const CLI::Option* option : options_)
            for (const CLI::Option* other : option->get_excludes())
                if (option->count() > 0 && other->count() > 0)
                    return fmt::format("{}: cannot be combined with {}", name_in_use(*option),
                                       name_in_use(*other));
        return {};
    }

    /// What is wrong with the value of an option that the error names, or with how many it has.
    [[nodiscard]] std::string wrong_value(const CLI::ParseError& error) const {
        const std::string_view said = error.what();
        const auto named = std::ranges::find_if(options_, [&](const CLI::Option* o) {
            const std::string name = o->get_name();
            return !name.empty() &&
                   (said.starts_with(name + ':') || said.find(' ' + name + ' ') != said.npos);
        });
        if (named == options_.end()) return {};
        const CLI::Option& option = **named;
        const std::string name = name_in_use(option);
        if (dynamic_cast<const CLI::ArgumentMismatch*>(&error) != nullptr)
            return option.count() > 1 ? fmt::format("{}: given more than once", name)
                                      : fmt::format("{}: expected a value after it", name);
        for (const std::string& value : option.results()) {
            // As the checks of arguments.hpp say it.
            const std::string begin = fmt::format("{}: {}: ", option.get_name(), shown(value));
            if (said.starts_with(begin))
                return fmt::format("{} {}: {}", name, shown(value), said.substr(begin.size()));
        }
        if (dynamic_cast<const CLI::ConversionError*>(&error) != nullptr && option.count() > 0) {
            const std::string& value = option.results().front();
            return fmt::format("{} {}: {}", name, shown(value),
                               is_number(value) ? "expected a whole number" : "not a number");
        }
        return {};
    }

    std::vector<const CLI::App*> given_;  // the program, its command, the command of that
    std::span<const char* const> arguments_;
    std::vector<const CLI::Option*> options_;
};

/// Sets the rules that hold for every option and command, so that no program can forget one.
void set_common_rules(CLI::App& app) {
    for (CLI::Option* option : app.get_options()) read_as_decimal(*option);
    app.require_subcommand(app.get_require_subcommand_min(), 1);
    for (CLI::App* command : app.get_subcommands([](const CLI::App*) { return true; }))
        set_common_rules(*command);
}

}  // namespace

std::optional<int> parse(CLI::App& app, int argc, char** argv) {
    set_help(app, argc > 0 ? argv[0] : "");
    app.set_version_flag("--version",
                         fmt::format("{} (coterie) {}", app.get_name(), COTERIE_VERSION),
                         "Print the version and exit");
    set_common_rules(app);
    try {
        app.parse(argc, argv);
    } catch (const CLI::Success& help) {
        return app.exit(help);
    } catch (const CLI::ParseError& error) {
        return report_error(app.get_name().c_str(),
                            complaint(app, {argv, argv + argc}).about(error));
    }
    return std::nullopt;
}

}  // namespace examples
