// SPDX-License-Identifier: BSL-1.0
#pragma once

// The text format of Prometheus: labels, and samples grouped by metric. For the library's own headers.
//
// Source: Prometheus, "Exposition formats", the text format 0.0.4.

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/core/printable.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Returns name="value". The format needs valid UTF-8, with escapes for backslashes, quotes and line feeds.
inline std::string metric_label(std::string_view name, std::string_view value) {
    std::string out = std::string(name) + "=\"";
    for_each_printable(value, [&out](char32_t code, std::string_view bytes) {
        if (code == U'\n') {
            out += "\\n";
            return;
        }
        for (const char c : bytes) {
            if (c == '"' || c == '\\') out += '\\';
            out += c;
        }
    });
    return out + '"';
}

/// The metric coterie_<group>_<name>. It is a counter if the name ends in _total, and else a gauge.
///
/// The group "status" is untyped. `help` must outlive the metric_families.
struct metric {
    std::string_view group;
    std::string_view name;
    std::string_view help;
};

/// Collects samples, because the format needs all samples of a metric together, and each of them once.
class metric_families {
public:
    /// Returns the labels for one more source of a group.
    ///
    /// Samples with equal labels would hide each other, so a repetition gets the label `duplicate`, from 1.
    [[nodiscard]] std::string distinct_labels(std::string_view group, const std::string& labels) {
        const std::size_t earlier = sources_[{std::string(group), labels}]++;
        if (earlier == 0) return labels;
        return labels + ',' + metric_label("duplicate", std::to_string(earlier));
    }

    /// Adds a sample, unless the metric has one with these labels. Requires: a valid name, and a number as value.
    void add(const metric& m, const std::string& labels, std::string_view value) {
        family& f = families_[std::string("coterie_").append(m.group).append("_").append(m.name)];
        f.help = m.help;
        f.type = m.name.ends_with("_total") ? "counter" : "gauge";
        if (m.group == "status") f.type = "untyped";
        f.samples.emplace(labels, value);
    }

    [[nodiscard]] std::string text() const {
        std::string out;
        for (const auto& [name, f] : families_) {
            out.append("# HELP ").append(name).append(" ").append(f.help).append("\n");
            out.append("# TYPE ").append(name).append(" ").append(f.type).append("\n");
            for (const auto& [labels, value] : f.samples)
                out.append(name).append("{").append(labels).append("} ").append(value) += '\n';
        }
        return out;
    }

private:
    struct family {
        std::string_view help;
        std::string_view type;
        std::map<std::string, std::string> samples;
    };

    std::map<std::string, family> families_;
    std::map<std::pair<std::string, std::string>, std::size_t> sources_;  // by group and labels
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
