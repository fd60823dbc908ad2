// SPDX-License-Identifier: BSL-1.0
#pragma once

// The JSON states of the CRDTs that have no causal context. docs/formats.md gives their JSON and their bytes.

#include <cstddef>
#include <cstdint>
#include <limits>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/json/state_form.hpp>
#include <coterie/adapt/detail/json/state_rows.hpp>
#include <coterie/adapt/detail/json/state_scalar_forms.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/pn_counter.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

// --- Counters

/// A counter table, by a replica or, for transfers, by a pair of them.
template <class Replica, bool IsTransfer = false>
struct counter_table_rows {
    using key = std::conditional_t<IsTransfer, std::pair<Replica, Replica>, Replica>;

    static void write_view(const auto& out, reader& r) {
        const auto keys = r.value<std::vector<key>>();
        out.start_array();
        for (const key& name : keys) {
            const auto row = out.append();
            if constexpr (IsTransfer) {
                row.put("from", name.first);
                row.put("to", name.second);
            } else {
                row.put("replica", name);
            }
            row.put("count", r.varint());
        }
    }

    static void read_view(const auto& in, writer& w) {
        const char* const noun = IsTransfer ? "replicas" : "replica";
        const auto rows = detail::sort_state_rows(in, noun, [](const auto& row) {
            if constexpr (IsTransfer) {
                row.allow_keys({"from", "to", "count"});
                return key{row.template get<Replica>("from"), row.template get<Replica>("to")};
            } else {
                row.allow_keys({"replica", "count"});
                return row.template get<Replica>("replica");
            }
        });
        w.varint(rows.size());
        for (const auto& row : rows) coterie::encode_to(w, row.key);
        for (const auto& row : rows) {
            w.varint(detail::read_state_integer<std::uint64_t>(
                in.element(row.index).member("count"), 1,
                std::numeric_limits<std::uint64_t>::max()));
        }
    }
};

/// A version vector or a vector clock, as the value of a register.
template <class Clock>
struct clock_form;
template <template <class> class Clock, class Replica>
struct clock_form<Clock<Replica>> : byte_view_form<Clock<Replica>, counter_table_rows<Replica>> {
    static auto type(auto& names) { return names.template with<Replica>("version_vector"); }
};

template <class Replica>
struct crdt_form<crdt::g_counter<Replica>>
    : byte_view_form<crdt::g_counter<Replica>, crdt_form<crdt::g_counter<Replica>>> {
    static auto type(auto& names) { return names.template with<Replica>("g_counter"); }
    static void write_view(const auto& out, reader& r) {
        counter_table_rows<Replica>::write_view(out.member("increments"), r);
    }
    static void read_view(const auto& in, writer& w) {
        in.allow_keys({"increments"});
        counter_table_rows<Replica>::read_view(in.member("increments"), w);
    }
};

template <class Replica>
struct crdt_form<crdt::pn_counter<Replica>>
    : byte_view_form<crdt::pn_counter<Replica>, crdt_form<crdt::pn_counter<Replica>>> {
    static auto type(auto& names) { return names.template with<Replica>("pn_counter"); }
    static void write_view(const auto& out, reader& r) {
        counter_table_rows<Replica>::write_view(out.member("increments"), r);
        counter_table_rows<Replica>::write_view(out.member("decrements"), r);
    }
    static void read_view(const auto& in, writer& w) {
        in.allow_keys({"increments", "decrements"});
        counter_table_rows<Replica>::read_view(in.member("increments"), w);
        counter_table_rows<Replica>::read_view(in.member("decrements"), w);
    }
};

template <class Replica>
struct crdt_form<crdt::bounded_counter<Replica>>
    : byte_view_form<crdt::bounded_counter<Replica>, crdt_form<crdt::bounded_counter<Replica>>> {
    static auto type(auto& names) { return names.template with<Replica>("bounded_counter"); }
    static void write_view(const auto& out, reader& r) {
        counter_table_rows<Replica, true>::write_view(out.member("transfers"), r);
        counter_table_rows<Replica>::write_view(out.member("decrements"), r);
    }
    static void read_view(const auto& in, writer& w) {
        in.allow_keys({"transfers", "decrements"});
        counter_table_rows<Replica, true>::read_view(in.member("transfers"), w);
        counter_table_rows<Replica>::read_view(in.member("decrements"), w);
    }
};

// --- Sets

template <class T>
struct element_rows {
    static void write_view(const auto& out, reader& r) {
        const auto elements = r.value<std::vector<T>>();
        out.start_array();
        for (const T& element : elements) out.append().write(element);
    }
    static void read_view(const auto& in, writer& w) {
        const auto rows = detail::sort_state_rows(
            in, "element", [](const auto& row) { return row.template as<T>(); });
        w.varint(rows.size());
        for (const auto& row : rows) coterie::detail::encode_element(w, row.key);
    }
};

template <class T>
struct crdt_form<crdt::g_set<T>> : byte_view_form<crdt::g_set<T>, crdt_form<crdt::g_set<T>>> {
    static auto type(auto& names) { return names.template with<T>("g_set"); }
    static void write_view(const auto& out, reader& r) {
        element_rows<T>::write_view(out.member("added"), r);
    }
    static void read_view(const auto& in, writer& w) {
        in.allow_keys({"added"});
        element_rows<T>::read_view(in.member("added"), w);
    }
};

template <class T>
struct crdt_form<crdt::two_phase_set<T>>
    : byte_view_form<crdt::two_phase_set<T>, crdt_form<crdt::two_phase_set<T>>> {
    static auto type(auto& names) { return names.template with<T>("two_phase_set"); }
    static void write_view(const auto& out, reader& r) {
        element_rows<T>::write_view(out.member("added"), r);
        element_rows<T>::write_view(out.member("removed"), r);
    }
    static void read_view(const auto& in, writer& w) {
        in.allow_keys({"added", "removed"});
        element_rows<T>::read_view(in.member("added"), w);
        element_rows<T>::read_view(in.member("removed"), w);
    }
};

// --- Registers

/// The key "value", which is absent if there is no value. A value itself may be null.
template <class T>
struct value_if_any {
    static void write_view(const auto& out, reader& r) {
        if (r.boolean()) out.put("value", r.value<T>());
    }
    static void read_view(const auto& in, writer& w) {
        w.boolean(in.has("value"));
        if (in.has("value")) coterie::encode_to(w, in.template get<T>("value"));
    }
};

template <class T>
struct extreme_view {
    static void write_view(const auto& out, reader& r) {
        out.start_object();
        value_if_any<T>::write_view(out, r);
    }
    static void read_view(const auto& in, writer& w) {
        in.allow_keys({"value"});
        value_if_any<T>::read_view(in, w);
    }
};

template <class T>
struct crdt_form<crdt::max_register<T>> : byte_view_form<crdt::max_register<T>, extreme_view<T>> {
    static auto type(auto& names) { return names.template with<T>("max_register"); }
};

template <class T>
struct crdt_form<crdt::min_register<T>> : byte_view_form<crdt::min_register<T>, extreme_view<T>> {
    static auto type(auto& names) { return names.template with<T>("min_register"); }
};

template <class T, class Timestamp, class Replica>
struct crdt_form<crdt::lww_register<T, Timestamp, Replica>>
    : byte_view_form<crdt::lww_register<T, Timestamp, Replica>,
                     crdt_form<crdt::lww_register<T, Timestamp, Replica>>> {
    static auto type(auto& names) {
        return names.template with<T, Timestamp, Replica>("lww_register");
    }
    static void write_view(const auto& out, reader& r) {
        out.start_object();
        if (!r.boolean()) return;
        out.put("timestamp", r.value<Timestamp>());
        out.put("replica", r.value<Replica>());
        out.put("value", r.value<T>());
    }
    static void read_view(const auto& in, writer& w) {
        in.allow_keys({"timestamp", "replica", "value"});
        w.boolean(!in.value.empty());
        if (in.value.empty()) return;
        coterie::encode_to(w, in.template get<Timestamp>("timestamp"));
        coterie::encode_to(w, in.template get<Replica>("replica"));
        coterie::encode_to(w, in.template get<T>("value"));
    }
};

template <class Key, class Value, class Timestamp, class Replica>
struct crdt_form<crdt::lww_map<Key, Value, Timestamp, Replica>>
    : byte_view_form<crdt::lww_map<Key, Value, Timestamp, Replica>,
                     crdt_form<crdt::lww_map<Key, Value, Timestamp, Replica>>> {
    static auto type(auto& names) {
        return names.template with<Key, Value, Timestamp, Replica>("lww_map");
    }
    static void write_view(const auto& out, reader& r) {
        const auto entries = out.member("entries");
        entries.start_array();
        for (std::size_t left = r.count(); left > 0 && r.ok(); --left) {
            const auto row = entries.append();
            row.put("key", r.value<Key>());
            row.put("timestamp", r.value<Timestamp>());
            row.put("replica", r.value<Replica>());
            value_if_any<Value>::write_view(row, r);
        }
    }
    static void read_view(const auto& in, writer& w) {
        in.allow_keys({"entries"});
        const auto entries = in.member("entries");
        const auto rows = detail::sort_state_rows(entries, "key", [](const auto& row) {
            row.allow_keys({"key", "timestamp", "replica", "value"});
            return row.template get<Key>("key");
        });
        w.varint(rows.size());
        for (const auto& [key, index] : rows) {
            const auto row = entries.element(index);
            coterie::encode_to(w, key);
            coterie::encode_to(w, row.template get<Timestamp>("timestamp"));
            coterie::encode_to(w, row.template get<Replica>("replica"));
            value_if_any<Value>::read_view(row, w);
        }
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
