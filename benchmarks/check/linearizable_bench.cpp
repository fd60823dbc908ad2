// SPDX-License-Identifier: BSL-1.0

// Checking recorded histories: many register histories together, with the operations to blame in the bad ones, and the
// answers alone; and key-value histories of ten clients. The baseline is the model's steps along the log. The histories
// are generated. Porcupine's are measured too if COTERIE_EXTERNAL_DATA names a folder with them.

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include <coterie/check/history.hpp>
#include <coterie/check/key_value_model.hpp>
#include <coterie/check/linearizable.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/recorded.hpp>
#include <coterie/check/verdict.hpp>

#include "../../tests/check/generated_history.hpp"
#include "../../tests/support/data.hpp"
#include "support/measure.hpp"

namespace {

namespace check = coterie::check;
namespace test = coterie::test;
using register_history = check::history_of<check::recorded_register>;

[[noreturn]] void stop(const std::filesystem::path& path, const char* why) {
    std::fprintf(stderr, "%s: %s\n", path.c_str(), why);
    std::exit(1);
}

std::string read_file(const std::filesystem::path& path) {
    std::ifstream file(path, std::ios::binary);
    if (!file) stop(path, "cannot be read");
    return {std::istreambuf_iterator<char>(file), {}};
}

register_history read_register_log(const std::filesystem::path& path) {
    auto h = check::parse_register_log(read_file(path));
    if (!h.has_value()) stop(path, "is not a log of a register test");
    return *std::move(h);
}

std::vector<register_history> register_histories(const std::filesystem::path& folder) {
    std::vector<register_history> all;
    if (!std::filesystem::is_directory(folder)) stop(folder, "is not a folder");
    for (const auto& entry : std::filesystem::directory_iterator(folder))
        if (entry.path().extension() == ".log") all.push_back(read_register_log(entry.path()));
    if (all.size() != 51) stop(folder, "does not hold 51 logs");
    return all;
}

template <class M>
std::size_t steps_along(const check::history_of<M>& h, const M& m) {
    auto state = m.initial();
    std::size_t right = 0;
    for (const auto& op : h)
        right += m.step(state, op.input, op.output.has_value() ? &*op.output : nullptr);
    return right;
}

template <class Judge>
auto judging(const std::vector<register_history>& all, Judge judge) {
    return [all, judge](benchmark::State& state) {
        std::size_t operations = 0;
        for (const auto& h : all) operations += h.size();
        for (auto _ : state)
            for (const auto& h : all)
                benchmark::DoNotOptimize(judge(h, check::recorded_register()));
        state.counters["operations"] = benchmark::Counter(
            static_cast<double>(operations), benchmark::Counter::kIsIterationInvariantRate);
    };
}

constexpr auto linearizable = [](const auto& h, const auto& m) {
    return check::linearizable(h, m).offending.size();
};

void measure_registers(const std::string& name, const std::vector<register_history>& all) {
    const std::string baseline = "steps_along_" + name;
    bench::measure(baseline.c_str(), {},
                   judging(all, [](const auto& h, const auto& m) { return steps_along(h, m); }));
    bench::measure(("linearizable_" + name).c_str(), baseline.c_str(), judging(all, linearizable));
    bench::measure(("is_linearizable_" + name).c_str(), baseline.c_str(),
                   judging(all, [](const auto& h, const auto& m) {
                       return check::is_linearizable(h, m) == check::answer::yes;
                   }));
}

void measure_key_value(const std::string& name, const std::string& text) {
    const auto h = check::parse_key_value_log(text);
    if (!h.has_value()) stop(name, "is not a log of a key-value store");
    bench::measure_call(("linearizable_" + name).c_str(), {},
                        [h = *h] { return linearizable(h, check::key_value_model()); });
}

void measure_generated() {
    std::vector<register_history> all;
    for (std::uint64_t seed = 1; seed <= 50; ++seed) {
        const std::string text = test::generated_history(
            {.seed = seed, .timeout_percent = 20, .has_stale_read = seed % 2 == 0});
        all.push_back(check::parse_register_log(text).value());
    }
    measure_registers("50_generated_logs", all);
    for (const bool is_stale : {false, true})
        measure_key_value(is_stale ? "generated_kv_stale" : "generated_kv",
                          test::generated_history({.format = test::history_format::key_value_edn,
                                                   .clients = 10,
                                                   .operations = 400,
                                                   .keys = 10,
                                                   .has_stale_read = is_stale}));
}

void measure_external(const std::filesystem::path& folder) {
    measure_registers("51_register_logs", register_histories(folder));
    bench::measure("linearizable_slowest_register_log", {},
                   judging({read_register_log(folder / "etcd_099.log")}, linearizable));
    for (const std::string name : {"kv-c10-ok", "kv-c10-bad"})
        measure_key_value(name, read_file(folder / (name + ".txt")));
}

[[maybe_unused]] const bool registered = [] {
    try {
        measure_generated();
        // Without the variable, external_data() prints that these benchmarks are skipped.
        if (const auto folder = test::external_data("histories")) measure_external(*folder);
    } catch (const std::exception& error) {
        stop("histories", error.what());
    }
    return true;
}();

}  // namespace
