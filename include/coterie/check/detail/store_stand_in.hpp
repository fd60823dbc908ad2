// SPDX-License-Identifier: BSL-1.0
#pragma once

// The stand-in of recorded_store. It is a template, so that linearizable.hpp need not include the readers of values.

#include <algorithm>
#include <concepts>
#include <cstddef>

#include <coterie/check/detail/shared_array.hpp>
#include <coterie/check/detail/stand_in.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

struct recorded_store;

namespace detail {

template <std::same_as<recorded_store> M>
struct stand_in<M> : M {
    using value = M::output::value_type;
    using state = shared_array<value>;

    stand_in(const M& m, const object_calls<M>& calls) : M(m) {
        for (const auto& c : calls) {
            for (const auto& x : *c.input) keys_.add(x.key);
            most_steps_ = std::max(most_steps_, c.input->size());
        }
        keys_.finish();
    }

    [[nodiscard]] state initial() const { return {}; }
    [[nodiscard]] std::size_t hash(const state& s) const { return s.hash(); }
    [[nodiscard]] std::size_t bytes(const state& s) const { return most_steps_ * s.bytes(); }

    [[nodiscard]] bool step(state& s, const M::input& steps, const M::output* out) const {
        std::size_t reads = 0;
        for (const auto& x : steps) {
            using call = decltype(x.kind);
            const std::size_t key = keys_.of(x.key);
            const value* const written = s.find(key);
            const value& found = written != nullptr ? *written : this->at_first;
            if (x.kind != call::read) {
                s.assign(key, x.kind == call::write ? x.value : found.appended(x.value));
                continue;
            }
            if (out != nullptr && (reads == out->size() || (*out)[reads] != found)) return false;
            ++reads;
        }
        return true;
    }

private:
    value_index<value> keys_;
    std::size_t most_steps_ = 0;
};

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
