// SPDX-License-Identifier: BSL-1.0
#pragma once

// Writes the status of a host and its protocols as Prometheus metrics. Serve the text at /metrics with the HTTP server
// that your service has.
//
//   response.set_content(adapt::prometheus_text(node), adapt::prometheus_content_type);
//
// Source: Prometheus, "Exposition formats", the text format 0.0.4.

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include <coterie/adapt/detail/host_access.hpp>
#include <coterie/adapt/detail/metric_names.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/printable.hpp>

namespace coterie::inline v0::adapt {

/// The Content-Type of `prometheus_text`.
inline constexpr const char* prometheus_content_type = "text/plain; version=0.0.4; charset=utf-8";

/// Returns the status of a host and of its protocols in the text format of Prometheus.
///
/// The metrics are `coterie_host_*`, `coterie_raft_*` and `coterie_swim_*`. Each other number in a status becomes an
/// untyped `coterie_status_<field>`. The labels are `node` and `protocol`.
/// Thread safety: call it on the host's thread, or strand.
[[nodiscard]] inline std::string prometheus_text(const host& node);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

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

/// Collects samples, because the format needs all samples of a metric together, and each of them once.
class metric_families {
public:
    /// Adds the numbers of a status. `known` has the names and types of the fields of `group`.
    void add_status(std::string_view group, std::span<const metric_name> known,
                    const coterie::detail::status_fields& status, const std::string& labels) {
        for (const auto& [field, value] : status.all()) {
            const metric_name* found = nullptr;
            for (const metric_name& m : known)
                if (m.field == field) found = &m;
            if (found == nullptr)
                add("status", {field, field, "A field of a protocol's status."}, labels, value);
            else
                add(group, *found, labels, value);
        }
    }

    void add_raft(const coterie::detail::status_fields& status, const std::string& labels) {
        add_status("raft", raft_metrics, status, labels);
        add("raft", raft_is_leader, labels, status["role"] == "leader" ? "1" : "0");
        add("raft", raft_has_leader, labels, status["leader"].empty() ? "0" : "1");
        // The field is "b:0 c:17", and a name may contain spaces and colons.
        const std::string lags = status["lag"] + ' ';
        std::size_t start = 0;
        for (std::size_t end = lags.find(' '); end != lags.npos; end = lags.find(' ', end + 1)) {
            const std::string_view one = std::string_view(lags).substr(start, end - start);
            const std::size_t colon = one.rfind(':');
            if (colon == one.npos || !is_integer(one.substr(colon + 1))) continue;
            add("raft", raft_follower_lag,
                labels + ',' + metric_label("follower", one.substr(0, colon)),
                one.substr(colon + 1));
            start = end + 1;
        }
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

    static bool consists_of(std::string_view text, std::string_view allowed) {
        return !text.empty() && text.find_first_not_of(allowed) == text.npos;
    }
    static bool is_integer(std::string_view text) {
        return consists_of(text.substr(text.starts_with('-') ? 1 : 0), "0123456789");
    }

    void add(std::string_view group, const metric_name& m, const std::string& labels,
             std::string_view value) {
        constexpr std::string_view name_characters =
            "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
        if (!consists_of(m.name, name_characters) || !is_integer(value)) return;
        family& f = families_[std::string("coterie_").append(group).append("_").append(m.name)];
        f.help = m.help;
        f.type = m.name.ends_with("_total") ? "counter" : "gauge";
        if (group == "status") f.type = "untyped";
        f.samples.emplace(labels, value);
    }

    std::map<std::string, family> families_;
};

}  // namespace detail

inline std::string prometheus_text(const host& node) {
    using coterie::detail::host_access;
    detail::metric_families all;
    const std::string node_label = detail::metric_label("node", node.name());
    all.add_status("host", detail::host_metrics, host_access::status(node), node_label);
    for (const auto* p : host_access::protocols(node)) {
        const std::string labels = node_label + ',' + detail::metric_label("protocol", p->name());
        const auto status = host_access::status(*p);
        if (status.is_raft())
            all.add_raft(status, labels);
        else if (status.is_swim())
            all.add_status("swim", detail::swim_metrics, status, labels);
        else
            all.add_status("status", {}, status, labels);
    }
    return all.text();
}

}  // namespace coterie::inline v0::adapt
