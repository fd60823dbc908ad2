// SPDX-License-Identifier: BSL-1.0
#include <coterie/check/recorded.hpp>

#include <cstddef>
#include <string>
#include <type_traits>
#include <vector>

#include <coterie/check/recorded_events.hpp>

#include "support/catch.hpp"
#include "support/steps.hpp"

using namespace coterie;

TEST_CASE("reading a history costs little more than its size, whatever its shape") {
    // Each shape is a text of about n pieces.
    const auto repeated = [](std::size_t n, const std::string& piece) {
        std::string all;
        for (std::size_t i = 0; i < n; ++i) all += piece;
        return all;
    };
    const auto map = [](const std::string& process, const std::string& type,
                        const std::string& value) {
        return "{:process " + process + " :type " + type + " :f :read :value " + value + "}\n";
    };
    const std::string ok = map("0", ":ok", "1"), invoke = map("0", ":invoke", "nil");
    const auto texts = [&](std::size_t n) {
        std::string numbers, processes, drains, joined, fields;
        for (std::size_t i = 0; i < n; ++i) {
            numbers += std::to_string(n - i) + " ";
            processes += map(std::to_string(i * 7919), ":invoke", "[1 nil]");
            drains += std::to_string(i) + " :invoke :drain nil\n";
            for (const char* type : {"invoke", "ok"})
                joined += std::to_string(2 * (n - i) + (type[0] == 'o' ? 1 : 0)) + " " +
                          std::to_string(i) + " :" + type + " :read nil\n";
            fields += " :a" + std::to_string(i) + " 1";
        }
        return std::vector<std::string>{
            repeated(n, invoke + ok),
            repeated(n, "0 :invoke :read nil\n0 :ok :read 1\n"),
            invoke + map("0", ":ok", "#{" + numbers + "}"),
            invoke + map("0", ":ok", "{" + numbers + numbers + "}"),
            invoke + map("0", ":ok", std::string(90, '(') + numbers + std::string(90, ')')),
            invoke + map("0", ":ok", repeated(45, "#{") + numbers + std::string(45, '}')),
            invoke + map("0", ":ok", "\"" + repeated(n, "\\u0041") + "\""),
            processes,
            drains,
            joined,
            invoke + map("0", ":ok", "#{" + numbers + "}" + fields),
            std::string(n, 'x') + " 0 :invoke :read nil\n" + repeated(n, "x\n"),
            repeated(n, "#_ 1 "),
            repeated(n, "^a "),
            repeated(n, "\""),
            repeated(n, "\\"),
            repeated(n, "#<"),
            repeated(n, "0 "),
            repeated(n, "0 :ok "),
            repeated(n, "\n"),
            repeated(n, ";"),
            std::string(n, ' ') + "x",
            std::string(n, '['),
        };
    };
    const auto small = texts(500), large = texts(20'000);
    for (std::size_t i = 0; i < small.size(); ++i) {
        INFO("shape " << i << ": " << small[i].substr(0, 60));
        const auto cost_of = [](const std::string& text) {
            return test::cost{
                text.size(), test::steps_of([&] {
                    const auto recorded = check::parse_events(text);
                    if (!recorded.has_value()) return;
                    check::with_model_of(check::object_of(*recorded), [&](const auto& m) {
                        (void)check::history_from<std::decay_t<decltype(m)>>(*recorded);
                    });
                })};
        };
        CHECK(test::exponent_of({cost_of(small[i]), cost_of(large[i])}) < 1.25);
    }
}
