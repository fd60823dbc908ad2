// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sends single requests through a link to a store, without the retries and marks of a client.

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include <coterie/coordination/request.hpp>

#include "support/catch.hpp"

namespace coterie::test {

/// A link, and the responses that have come.
template <class Link>
class link_asker {
public:
    /// The arguments are those of the link.
    template <class... Arguments>
    explicit link_asker(std::in_place_t /*tag*/, Arguments&&... arguments)
        : link_(std::forward<Arguments>(arguments)...) {
        link_.open([this](coordination::store_message&& m) {
            const std::lock_guard lock(mutex_);
            replies_[m.number] = std::move(m.answer);
            ++count_;
            has_come_.notify_all();
        });
    }

    std::uint64_t send(const std::string& server, coordination::request q) {
        coordination::store_message m{.number = ++sent_, .asked = std::move(q)};
        link_.send(server, std::move(m));
        return sent_;
    }
    /// Returns the response to a request, which must come within a minute.
    coordination::reply wait_for(std::uint64_t number) {
        std::unique_lock lock(mutex_);
        const bool has_come = has_come_.wait_for(lock, std::chrono::minutes(1),
                                                 [&] { return replies_.contains(number); });
        REQUIRE(has_come);
        return replies_[number];
    }
    coordination::reply ask(const std::string& server, coordination::request q) {
        return wait_for(send(server, std::move(q)));
    }
    /// Returns the number of responses so far, with second ones to the same request.
    std::size_t count() {
        const std::lock_guard lock(mutex_);
        return count_;
    }
    [[nodiscard]] Link& link() noexcept { return link_; }

private:
    std::uint64_t sent_ = 0;
    std::mutex mutex_;  // It guards replies_ and count_.
    std::condition_variable has_come_;
    std::map<std::uint64_t, coordination::reply> replies_;
    std::size_t count_ = 0;
    Link link_;  // It ends first, since it calls back.
};

/// Checks the error of a reply, and that its reason has these words.
inline void check_refusal(const coordination::reply& r, coordination::store_errc error,
                          const std::string& words) {
    INFO("expected \"" << words << "\", got " << describe(r.error) << ": "
                       << r.reason.substr(0, 500));
    CHECK(r.error == error);
    CHECK(r.reason.contains(words));
}

}  // namespace coterie::test
