// SPDX-License-Identifier: BSL-1.0
#pragma once

// A model of a lock with fencing tokens, and of the resource that it guards, for linearizable(). Each grant has a
// greater token than all before it. The resource refuses a token that is smaller than one it has seen. So a client that
// was paused beyond its lease does no harm.
//
//   check::history_of<check::lock_model> h;
//   h.complete(h.invoke(0, {check::lock_call::acquire}, t0), {.granted = true, .token = 7}, t1);
//   h.complete(h.invoke(0, {check::lock_call::use, 7}, t2), {.granted = true}, t3);
//
// Source: Kleppmann, "How to do distributed locking", 2016.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/check/detail/held_bytes.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The calls of a lock with fencing tokens, and of the resource that it guards.
enum class lock_call : std::uint8_t {
    acquire,  ///< granted with a token if nobody holds it, else refused
    release,  ///< frees it if the token is the holder's
    expire,   ///< the service itself frees it, whoever holds it
    use,      ///< the resource takes it if it has seen no greater token
};

/// The input of a call of a lock. `token` is for a release and a use.
struct lock_input {
    lock_call kind = lock_call::acquire;
    std::uint64_t token = 0;

    friend bool operator==(const lock_input&, const lock_input&) = default;
};

/// The output of a call of a lock. `token` is for a grant.
struct lock_output {
    bool granted = false;
    std::uint64_t token = 0;

    friend bool operator==(const lock_output&, const lock_output&) = default;
};

/// A lock that gives fencing tokens, free at first.
///
/// Tokens are greater than 0. If it is unknown whether an acquire was granted, its token is unknown as well: any token
/// greater than those before it that later answers do not exclude.
struct lock_model {
    /// The holder, and what is known of the greatest tokens granted and used.
    struct state {
        enum class holder : std::uint8_t {
            nobody,
            token,
            unknown_token
        };
        holder held_by = holder::nobody;
        std::uint64_t granted =
            0;  ///< the greatest token granted; the least that it can be, if unknown
        std::uint64_t used = 0;
        std::vector<std::uint64_t>
            excluded;  ///< greater ones that the unknown token is not, ascending

        friend bool operator==(const state&, const state&) = default;
    };
    using input = lock_input;
    using output = lock_output;

    /// Returns the state before the first operation.
    [[nodiscard]] state initial() const { return {}; }

    /// Applies a call to the state. Returns whether the call can give that output.
    [[nodiscard]] bool step(state& s, const input& in, const output* out) const {
        switch (in.kind) {
            case lock_call::acquire: return acquire(s, out);
            case lock_call::expire: return free(s);
            case lock_call::release: return release(s, in.token, out);
            case lock_call::use: break;
        }
        const bool is_taken = in.token >= s.used;
        if (is_taken) s.used = in.token;
        return out == nullptr || out->granted == is_taken;
    }

    /// Returns the hash of a state, for which there is no std::hash.
    [[nodiscard]] std::size_t hash(const state& s) const noexcept {
        using coterie::detail::mix64;
        const auto held_by = static_cast<std::uint64_t>(s.held_by);
        std::uint64_t all = mix64(mix64(s.granted) + 4 * s.used + held_by);
        for (const std::uint64_t token : s.excluded) all = mix64(all + token);
        return static_cast<std::size_t>(all);
    }

    /// Returns whether a call with this output never changes a state.
    [[nodiscard]] bool only_reads(const input& in, const output* out) const {
        const bool is_refused = out != nullptr && !out->granted;
        return is_refused && (in.kind == lock_call::acquire || in.kind == lock_call::use);
    }

    /// Returns the heap memory of a state, in bytes.
    [[nodiscard]] std::size_t bytes(const state& s) const {
        return detail::heap_bytes_of(s.excluded);
    }

    /// Returns the text of a call for a report.
    [[nodiscard]] std::string text(const input& in, const output* out) const {
        static constexpr const char* names[] = {"acquire", "release ", "expire", "use "};
        std::string call = names[static_cast<std::size_t>(in.kind)];
        if (in.kind == lock_call::expire) return call;
        if (in.kind != lock_call::acquire) call += std::to_string(in.token);
        if (out == nullptr) return call + ": ?";
        if (!out->granted) return call + ": refused";
        return in.kind == lock_call::acquire ? call + ": " + std::to_string(out->token) : call;
    }

private:
    static bool free(state& s) noexcept {
        s.held_by = state::holder::nobody;
        s.excluded
            .clear();  // the next token is greater than the least possible one, whatever it was
        return true;
    }

    static bool acquire(state& s, const output* out) noexcept {
        const bool is_free = s.held_by == state::holder::nobody;
        if (out == nullptr) {
            if (!is_free || s.granted == ~std::uint64_t{0}) return true;
            s.held_by = state::holder::unknown_token;
            ++s.granted;
            return true;
        }
        if (out->granted != is_free) return false;
        if (!is_free) return true;
        const bool grows = out->token > s.granted;
        s.held_by = state::holder::token;
        s.granted = out->token;
        return grows;
    }

    static bool release(state& s, std::uint64_t token, const output* out) {
        const auto at = std::lower_bound(s.excluded.begin(), s.excluded.end(), token);
        const bool is_excluded = at != s.excluded.end() && *at == token;
        const bool may_be_holder =
            s.held_by == state::holder::token
                ? token == s.granted
                : s.held_by == state::holder::unknown_token && token >= s.granted && !is_excluded;
        if (out == nullptr || out->granted) {
            if (!may_be_holder) return out == nullptr;
            s.granted = token;
            return free(s);
        }
        if (!may_be_holder) return true;
        if (s.held_by == state::holder::token) return false;
        s.excluded.insert(at, token);
        // The least possible token is one that is not excluded.
        while (!s.excluded.empty() && s.excluded.front() == s.granted) {
            if (s.granted == ~std::uint64_t{0}) return false;
            ++s.granted;
            s.excluded.erase(s.excluded.begin());
        }
        return true;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
