// SPDX-License-Identifier: BSL-1.0
#pragma once

// Which commands of which clients were applied, and their answers. It is a part of the replicated state, so that all
// nodes decide alike. If a client repeats a command, it gets the old answer, and the command is not applied again.
//
// A client numbers its commands from 1. With each command it names the last answer that it has, and older answers are
// dropped. Time is what the log says, so that all nodes forget a silent client at the same entry. Source: Ongaro,
// "Consensus: Bridging Theory and Practice", 2014, section 6.3.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// What the replicated state must do with a client's command.
enum class session_verdict : std::uint8_t {
    apply,     ///< apply it: it is new
    repeated,  ///< do not apply it again; return the old answer if it is still there
    unknown,   ///< do not apply it: there is no such session, or no longer
    too_far,   ///< do not apply it: the client has too many commands under way
};

/// The sessions of all clients. Part of the replicated state.
///
/// A regular type; its encoding is the same on all nodes. Complexity: logarithmic in the sessions and in the commands
/// of one session that are under way. Thread safety: none.
template <class Answer>
class session_table {
public:
    using nanoseconds = std::chrono::nanoseconds;

    /// Returns the number of sessions.
    [[nodiscard]] std::size_t size() const noexcept { return sessions_.size(); }
    /// Returns the time of the log.
    [[nodiscard]] nanoseconds now() const noexcept { return now_; }

    /// Begins a session. If there are more than `most`, the one that was silent longest ends. Requires: `client`, the
    /// index of the log entry, is larger than all before.
    void open(std::uint64_t client, std::size_t most) {
        if (sessions_.size() >= most) {
            const auto oldest = std::min_element(
                sessions_.begin(), sessions_.end(),
                [](const session& a, const session& b) { return a.active < b.active; });
            if (oldest != sessions_.end()) sessions_.erase(oldest);
        }
        sessions_.push_back({.client = client, .active = now_, .answers = {}});
    }
    /// Returns what to do with a command. The client has all answers up to `acknowledged`. `window` is the largest
    /// number of its commands under way.
    session_verdict judge(std::uint64_t client, std::uint64_t sequence, std::uint64_t acknowledged,
                          std::uint64_t window) {
        session* const s = find(client);
        if (s == nullptr) return session_verdict::unknown;
        s->active = now_;
        if (acknowledged > s->acknowledged && acknowledged < sequence) s->acknowledge(acknowledged);
        if (sequence <= s->acknowledged || s->find(sequence) != nullptr)
            return session_verdict::repeated;
        return sequence - s->acknowledged > window ? session_verdict::too_far
                                                   : session_verdict::apply;
    }
    /// Keeps the answer to a command. Requires: `judge` has returned `apply`.
    void keep(std::uint64_t client, std::uint64_t sequence, Answer answer) {
        auto& answers = find(client)->answers;
        auto at = answers.end();
        while (at != answers.begin() && (at - 1)->sequence > sequence) --at;
        answers.insert(at, {sequence, std::move(answer)});
    }
    /// Returns the answer to a command, or null if there is none (any more).
    [[nodiscard]] const Answer* find_answer(std::uint64_t client,
                                            std::uint64_t sequence) const noexcept {
        const session* const s = find(client);
        return s == nullptr || sequence <= s->acknowledged ? nullptr : s->find(sequence);
    }
    /// Returns whether there is such a session.
    [[nodiscard]] bool contains(std::uint64_t client) const noexcept {
        return find(client) != nullptr;
    }
    /// Sets the time of the log. Ends sessions that were silent for longer than `timeout`.
    void pass_time(nanoseconds now, nanoseconds timeout) {
        now_ = std::max(now_, now);
        std::erase_if(sessions_, [&](const session& s) { return now_ - s.active > timeout; });
    }

private:
    friend codec<session_table>;

    struct given_answer {
        std::uint64_t sequence;
        Answer answer;
    };
    struct session {
        std::uint64_t client = 0;
        std::uint64_t acknowledged = 0;
        nanoseconds active{};
        std::vector<given_answer> answers;  // in order; some that the client has may still be there

        [[nodiscard]] std::size_t first_after(std::uint64_t sequence) const noexcept {
            const auto at = std::upper_bound(
                answers.begin(), answers.end(), sequence,
                [](std::uint64_t n, const given_answer& a) { return n < a.sequence; });
            return static_cast<std::size_t>(at - answers.begin());
        }
        [[nodiscard]] const Answer* find(std::uint64_t sequence) const noexcept {
            const std::size_t after = first_after(sequence);
            const bool is_there = after > 0 && answers[after - 1].sequence == sequence;
            return is_there ? &answers[after - 1].answer : nullptr;
        }
        // In large steps, so that each command costs the same however many are under way.
        void acknowledge(std::uint64_t sequence) {
            acknowledged = sequence;
            const std::size_t old = first_after(sequence);
            if (2 * old < answers.size()) return;
            answers.erase(answers.begin(), answers.begin() + static_cast<std::ptrdiff_t>(old));
        }
    };

    [[nodiscard]] const session* find(std::uint64_t client) const noexcept {
        const auto at =
            std::lower_bound(sessions_.begin(), sessions_.end(), client,
                             [](const session& s, std::uint64_t c) { return s.client < c; });
        return at == sessions_.end() || at->client != client ? nullptr : &*at;
    }
    [[nodiscard]] session* find(std::uint64_t client) noexcept {
        return const_cast<session*>(std::as_const(*this).find(client));
    }

    nanoseconds now_{};
    std::vector<session> sessions_;  // by client
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus

/// Encodes the time, and then each session. A session has the answers that its client may still need.
template <coterie::encodable Answer>
struct coterie::codec<coterie::consensus::session_table<Answer>> {
    using table = coterie::consensus::session_table<Answer>;

    static void encode(writer& w, const table& x) {
        w.svarint(x.now_.count());
        w.varint(x.sessions_.size());
        for (const auto& s : x.sessions_) {
            w.varint(s.client);
            w.varint(s.acknowledged);
            w.svarint(s.active.count());
            const std::size_t first = s.first_after(s.acknowledged);
            w.varint(s.answers.size() - first);
            for (std::size_t i = first; i < s.answers.size(); ++i) {
                w.varint(s.answers[i].sequence);
                codec<Answer>::encode(w, s.answers[i].answer);
            }
        }
    }
    [[nodiscard]] static expected<table, decode_error> decode(reader& r) {
        table x;
        x.now_ = std::chrono::nanoseconds(r.svarint());
        const std::size_t size = r.count(4);
        x.sessions_.reserve(r.reservable(size, sizeof(x.sessions_[0])));
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            typename table::session s{.client = r.varint(), .answers = {}};
            s.acknowledged = r.varint();
            s.active = std::chrono::nanoseconds(r.svarint());
            if (!x.sessions_.empty() && s.client <= x.sessions_.back().client)
                return r.fail(decode_errc::invalid_value);
            const std::size_t answers = r.count();
            std::uint64_t before = s.acknowledged;
            for (std::size_t k = 0; k < answers && r.ok(); ++k) {
                const std::uint64_t sequence = r.varint();
                if (sequence <= before) return r.fail(decode_errc::invalid_value);
                before = sequence;
                auto answer = r.read<Answer>();
                if (!answer.has_value()) return unexpected(answer.error());
                if (!r.count_memory(1, sizeof(typename table::given_answer)))
                    return unexpected(r.error());
                s.answers.push_back({sequence, *std::move(answer)});
            }
            x.sessions_.push_back(std::move(s));
        }
        return r.result(std::move(x));
    }
};
