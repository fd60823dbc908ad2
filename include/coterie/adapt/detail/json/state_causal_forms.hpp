// SPDX-License-Identifier: BSL-1.0
#pragma once

// The JSON states of the CRDTs over dots: a causal context, and the entries of a store. All of them have one shape, so
// another language needs one merge. docs/formats.md gives their JSON and their bytes.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <set>

#include <coterie/adapt/detail/json/state_form.hpp>
#include <coterie/adapt/detail/json/state_rows.hpp>
#include <coterie/adapt/detail/json/state_scalar_forms.hpp>
#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/count_shares.hpp>
#include <coterie/crdt/detail/dot_store.hpp>
#include <coterie/crdt/detail/dot_table.hpp>
#include <coterie/crdt/detail/keyed_stores.hpp>
#include <coterie/crdt/detail/run_codec.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/rw_set.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

template <class Json>
std::uint64_t read_event_number(const state_input<Json>& in, std::uint64_t least = 1) {
    return detail::read_state_integer<std::uint64_t>(in, least, causality::max_counter);
}

template <class Json, class Replica>
void write_context_rows(const state_output<Json>& out,
                        const causality::causal_context<Replica>& context) {
    out.start_array();
    context.for_each_range([&out](const causality::dot_range<Replica>& range) {
        const state_output<Json> row = out.append();
        row.put("replica", range.replica);
        row.put("first", range.first);
        row.put("last", range.last);
    });
}

/// Ranges may adjoin, so that another writer need not join them.
template <class Replica, class Json>
causality::causal_context<Replica> read_context_rows(const state_input<Json>& in) {
    const auto starts = detail::sort_state_rows(in, "events", [](const state_input<Json>& row) {
        row.allow_keys({"replica", "first", "last"});
        return causality::dot<Replica>{row.template get<Replica>("replica"),
                                       detail::read_event_number(row.member("first"))};
    });
    causality::causal_context<Replica> context;
    for (const auto& [start, index] : starts) {
        const state_input<Json> row = in.element(index);
        const std::uint64_t last = detail::read_event_number(row.member("last"), start.counter);
        if (context.contains(start)) row.place.refuse("overlaps another range");
        context.insert_range({start.replica, start.counter, last});
    }
    return context;
}

/// Reads the dots of one state.
template <class Replica>
class state_dot_reader {
public:
    /// Only a store with keys can have a dot in two arrays.
    state_dot_reader(const causality::causal_context<Replica>& context, bool has_keys)
        : context_(&context), has_keys_(has_keys) {}

    /// Returns the dots of an array of entries, sorted.
    template <class Json>
    auto sort(const state_input<Json>& entries, bool has_values) {
        auto rows = detail::sort_state_rows(entries, "dot", [&](const state_input<Json>& row) {
            row.allow_keys({"replica", "counter", has_values ? "value" : "counter"});
            return causality::dot<Replica>{row.template get<Replica>("replica"),
                                           detail::read_event_number(row.member("counter"))};
        });
        for (const auto& [event, index] : rows) {
            const state_place place = entries.place.element(index);
            if (!context_->contains(event)) place.refuse("the dot is not in the context");
            if (has_keys_ && !used_.insert(event).second)
                place.refuse("the dot is also under another key");
        }
        return rows;
    }

private:
    const causality::causal_context<Replica>* context_;
    bool has_keys_;
    std::set<causality::dot<Replica>> used_;
};

template <class Json, class Replica, class Value>
void write_dotted_row(const state_output<Json>& entries, const causality::dot<Replica>& event,
                      const Value& value, bool has_value = true) {
    const state_output<Json> row = entries.append();
    row.put("replica", event.replica);
    row.put("counter", event.counter);
    if (has_value) row.put("value", value);
}

/// Writes the entries of a store, and reads entries into the bytes of a store. `HasValues` is false for a flag.
template <class Store, bool HasValues>
struct store_rows;

template <class Value, class Replica, template <class, class> class Rows, bool HasValues>
struct store_rows<crdt::detail::dot_values<Value, Replica, Rows>, HasValues> {
    static void write(const auto& out, const auto& store) {
        out.start_array();
        for (const auto& entry : store.entries())
            detail::write_dotted_row(out, entry.at, entry.value(), HasValues);
    }
    static void read(const auto& in, state_dot_reader<Replica>& dots, writer& w) {
        const auto rows = dots.sort(in, HasValues);
        w.varint(rows.size());
        for (const auto& [event, index] : rows) {
            coterie::encode_to(w, event.replica);
            w.varint(event.counter);
            if (HasValues) coterie::encode_to(w, in.element(index).template get<Value>("value"));
        }
    }
};

template <class T, class Replica>
struct store_rows<crdt::detail::dot_table<T, Replica>, true> {
    static void write(const auto& out, const auto& store) {
        out.start_array();
        store.for_each([&out](const causality::dot<Replica>& event, const T& element) {
            detail::write_dotted_row(out, event, element);
        });
    }

    static void read(const auto& in, state_dot_reader<Replica>& dots, writer& w) {
        const auto rows = dots.sort(in, true);
        const auto ends_column = [&rows](std::size_t i) {
            return i + 1 == rows.size() || !(rows[i].key.replica == rows[i + 1].key.replica);
        };
        std::size_t columns = 0;
        for (std::size_t i = 0; i < rows.size(); ++i) columns += ends_column(i) ? 1U : 0U;
        w.varint(columns);
        crdt::detail::counter_runs runs;
        for (std::size_t i = 0, written = 0; i < rows.size(); ++i) {
            const std::uint64_t counter = rows[i].key.counter;
            if (!runs.empty() && runs.back().last + 1 == counter) {
                runs.back().last = counter;
            } else {
                runs.push_back({counter, counter});
            }
            if (!ends_column(i)) continue;
            coterie::encode_to(w, rows[i].key.replica);
            crdt::detail::encode_runs(w, runs);
            runs.clear();
            for (; written <= i; ++written)
                encode_in_column(w, in.element(rows[written].index).template get<T>("value"));
        }
    }

private:
    static void encode_in_column(writer& w, const T& element) {
        if constexpr (coterie::detail::wire_word<T>) {
            w.fixed(element);
        } else {
            coterie::detail::encode_element<T>(w, element);
        }
    }
};

template <class Key, class Inner, class Replica, bool HasValues>
struct store_rows<crdt::detail::keyed_stores<Key, Inner, Replica>, HasValues> {
    using stores = crdt::detail::keyed_stores<Key, Inner, Replica>;

    static void write(const auto& out, const stores& store) {
        out.start_array();
        for (const auto& entry : store.entries()) {
            const auto row = out.append();
            row.put("key", stores::key_in(*entry));
            store_rows<Inner, HasValues>::write(row.member("entries"), stores::read(*entry));
        }
    }
    static void read(const auto& in, state_dot_reader<Replica>& dots, writer& w) {
        const auto rows = detail::sort_state_rows(in, "key", [](const auto& row) {
            row.allow_keys({"key", "entries"});
            return row.template get<Key>("key");
        });
        w.varint(rows.size());
        for (const auto& [key, index] : rows) {
            const auto row = in.element(index);
            const auto entries = row.member("entries");
            if (entries.size() == 0) row.place.refuse("the key has no entries: omit it");
            coterie::encode_to(w, key);
            store_rows<Inner, HasValues>::read(entries, dots, w);
        }
    }
};

/// What a map of g_counters or pn_counters has under a dot.
template <class Counter>
struct crdt_form<crdt::detail::count_share<Counter>> {
    using share = crdt::detail::count_share<Counter>;

    static constexpr bool is_crdt = true;
    static constexpr bool has_decrements = crdt::detail::counts_of<Counter> == 2;

    static void write(const auto& out, const share& x) {
        out.put("increments", x.counts.front());
        if (has_decrements) out.put("decrements", x.counts.back());
        if (x.carried.has_value()) out.put("carried", x.carried.read());
    }
    static void read(const auto& in, share& x) {
        in.allow_keys({"increments", has_decrements ? "decrements" : "increments", "carried"});
        in.member("increments").read(x.counts.front());
        if (has_decrements) in.member("decrements").read(x.counts.back());
        if (!in.has("carried")) return;
        x.carry(in.template get<Counter>("carried"));
        if (!x.carried.has_value())
            in.place.member("carried").refuse("the counter is empty: omit it");
    }
};

template <class T>
struct causal_form {
    using replica = T::replica_type;
    using leaf = crdt::detail::innermost<T>::type;
    using rows =
        store_rows<typename T::store_type, !std::same_as<leaf, crdt::ew_flag<replica>> &&
                                               !std::same_as<leaf, crdt::dw_flag<replica>>>;

    static constexpr bool is_crdt = true;

    /// The stores of a map share one context, so their bytes are no simple view. This reads the stores themselves.
    static void write(const auto& out, const T& x) {
        const auto& state = crdt::detail::causal_access::whole(x);
        detail::write_context_rows(out.member("context"), state.context);
        rows::write(out.member("entries"), state.store());
    }

    static void read(const auto& in, T& x) { byte_view_form<T, causal_form>::read(in, x); }

    static void read_view(const auto& in, writer& w) {
        in.allow_keys({"context", "entries"});
        if constexpr (crdt::detail::shareable<leaf>) {
            w.fixed(codec<T>::marker);
            w.version(codec<T>::envelope_version);
        }
        const auto context = detail::read_context_rows<replica>(in.member("context"));
        coterie::encode_to(w, context);
        state_dot_reader<replica> dots(context, requires { typename T::store_type::inner_type; });
        rows::read(in.member("entries"), dots, w);
    }
};

template <class T, class Replica>
struct crdt_form<crdt::or_set<T, Replica>> : causal_form<crdt::or_set<T, Replica>> {
    static auto type(auto& names) { return names.template with<T, Replica>("or_set"); }
};

template <class T, class Replica>
struct crdt_form<crdt::rw_set<T, Replica>> : causal_form<crdt::rw_set<T, Replica>> {
    static auto type(auto& names) { return names.template with<T, Replica>("rw_set"); }
};

template <class T, class Replica>
struct crdt_form<crdt::mv_register<T, Replica>> : causal_form<crdt::mv_register<T, Replica>> {
    static auto type(auto& names) { return names.template with<T, Replica>("mv_register"); }
};

template <class Replica>
struct crdt_form<crdt::or_counter<Replica>> : causal_form<crdt::or_counter<Replica>> {
    static auto type(auto& names) { return names.template with<Replica>("or_counter"); }
};

template <class Replica>
struct crdt_form<crdt::ew_flag<Replica>> : causal_form<crdt::ew_flag<Replica>> {
    static auto type(auto& names) { return names.template with<Replica>("ew_flag"); }
};

template <class Replica>
struct crdt_form<crdt::dw_flag<Replica>> : causal_form<crdt::dw_flag<Replica>> {
    static auto type(auto& names) { return names.template with<Replica>("dw_flag"); }
};

template <class Key, class Value, class Replica>
struct crdt_form<crdt::or_map<Key, Value, Replica>>
    : causal_form<crdt::or_map<Key, Value, Replica>> {
    static auto type(auto& names) { return names.template with<Key, Value, Replica>("or_map"); }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
