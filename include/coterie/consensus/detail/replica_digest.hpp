// SPDX-License-Identifier: BSL-1.0
#pragma once

// How each node of `replicated` responds to a comparison of replicas. consensus/verify.hpp has the node that asks.
//
// The request and the responses are entries of the log. So all nodes hash the state at one index, and no new message is needed.
// A node of 0.2.0 takes each such entry for the time 0 with a session timeout above 146 years, which changes nothing.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include <coterie/consensus/detail/replica_task.hpp>
#include <coterie/consensus/detail/state_hash.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// What a node has hashed. Digests of different forms say nothing about each other.
enum class digest_form : std::uint8_t {
    pending,
    encoding,
    rows,
    custom
};

/// The `sequence` of an entry of a comparison: a set bit, two bits of kind, 60 bits of content, and a clear bit.
struct check_word {
    enum kind : std::uint8_t {
        request,   // The content lets the node that asks recognize it.
        response,  // The content names the request, the node and the form of the digest.
        digest,    // It follows its response directly.
    };
    [[nodiscard]] static constexpr std::uint64_t make(kind k, std::uint64_t content) noexcept {
        return (4 | std::uint64_t{k}) << 61 | content << 4 >> 3;
    }
    [[nodiscard]] static constexpr bool is(kind k, std::uint64_t word) noexcept {
        return word >> 61 == (4 | std::uint64_t{k});
    }
    [[nodiscard]] static std::uint64_t response_of(const std::string& node, std::uint64_t index,
                                                   digest_form form) noexcept {
        const std::uint64_t name = state_hash(std::as_bytes(std::span(node)), index);
        return make(response, name << 2 | static_cast<std::uint64_t>(form));
    }
    /// A leader sends its first time after an eighth of the timeout, so an entry with such a timeout never has the time 0.
    template <class Entry>
    [[nodiscard]] static constexpr bool is_in(const Entry& e) noexcept {
        return e.client == 0 && e.sequence >> 63 == 1 && e.sequence % 2 == 0 && e.acknowledged == 0;
    }
};

/// Hashes the state at the index of a request, and responds until the response is in the log.
template <class R>
class replica_digest final : public replica_task<R> {
public:
    /// Takes an entry of a comparison, while it is applied.
    static void take_entry(R& r, std::uint64_t index, std::uint64_t word) {
        for (const auto& task : r.tasks_.all) task->take(index, word);
        if (!check_word::is(check_word::request, word)) return;
        // Only the last request counts. Otherwise a node that catches up would hash its state for each old one.
        for (std::uint64_t i = index + 1; i <= r.raft_.committed(); ++i)
            if (const auto& e = r.raft_.log().command_at(i);
                check_word::is_in(e) && check_word::is(check_word::request, e.sequence))
                return;
        r.tasks_.all.push_back(std::unique_ptr<replica_task<R>>(new replica_digest(r, index)));
    }
    /// Appends entries to the log, or loses them.
    static void propose(R& r, std::span<const typename R::entry> entries, steady_time now,
                        typename R::output& out) {
        if (r.raft_.role() == raft_role::leader)
            (void)r.raft_.propose(entries, now, out);
        else
            (void)r.raft_.forward(entries, now, out);
    }
    static std::optional<replica_state_hash> at_once(R& r) {
        if (r.stopped_by_ || r.raft_.cluster_id() == 0) return std::nullopt;
        // A store holds one digest in progress, which a task may be using.
        if (r.is_on_disk() && !r.tasks_.all.empty()) return std::nullopt;
        replica_digest task(r, r.raft_.applied());
        if constexpr (R::is_stored) {
            while (!task.digest_ && r.machine_.store()->failure().empty())
                task.digest_ = r.disk_.digest_step(r, ~std::size_t{0});
        }
        if (!task.digest_) return std::nullopt;
        return replica_state_hash{r.raft_.cluster_id(), task.index_, r.is_on_disk(), *task.digest_};
    }

private:
    static constexpr unsigned most_responses = 64;  // A node that was removed is never heard.

    replica_digest(R& r, std::uint64_t index) : name_(r.name_), index_(index) {
        if constexpr (R::is_stored)
            if (r.is_on_disk()) form_ = r.disk_.begin_digest(r);
        if (form_ != digest_form::pending) return;
        if constexpr (requires { digest_ = std::as_const(r.machine_).state_digest(); }) {
            form_ = digest_form::custom;
            digest_ = std::as_const(r.machine_).state_digest();
        } else if constexpr (encodable<decltype(r.machine_)>) {
            form_ = digest_form::encoding;
            digest_ =
                state_hash(coterie::detail::encoding<decltype(r.machine_)>::for_digest(r.machine_));
        }
    }

    void take(std::uint64_t /*index*/, std::uint64_t word) override {
        is_over_ = is_over_ || check_word::is(check_word::request, word) ||
                   (digest_ && word == check_word::response_of(name_, index_, form_));
    }

    bool settle(R& r, steady_time now, typename R::output& out) override {
        if (is_over_ || r.stopped_by_ || (!digest_ && this->is_state_replaced)) return false;
        if constexpr (R::is_stored) {
            if (!digest_ && now >= step_at_) {
                digest_ = r.disk_.continue_digest(r, this->step_bytes);
                step_at_ = saturating_add(now, this->step_interval);
                if (digest_) respond_at_ = now;
            }
        }
        if (now >= respond_at_) {
            // A response without a digest tells that the scan goes on.
            const typename R::entry entries[] = {
                {.sequence = check_word::response_of(name_, index_,
                                                     digest_ ? form_ : digest_form::pending)},
                {.sequence = check_word::make(check_word::digest, digest_.value_or(0))}};
            propose(r, std::span(entries, digest_ ? 2 : 1), now, out);
            respond_at_ = saturating_add(now, r.options_.raft.election_timeout);
            if (digest_ && ++responses_ == most_responses) return false;
        }
        this->wake_at = digest_ ? respond_at_ : step_at_;
        return true;
    }

    std::string name_;
    std::uint64_t index_;
    digest_form form_ = digest_form::pending;
    std::optional<std::uint64_t> digest_;
    steady_time step_at_ = steady_time::min();
    steady_time respond_at_ = steady_time::min();
    unsigned responses_ = 0;
    bool is_over_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
