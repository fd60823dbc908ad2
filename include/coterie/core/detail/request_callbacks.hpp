// SPDX-License-Identifier: BSL-1.0
#pragma once

// Matches the events of a hosted protocol with the callbacks of its requests. A protocol offers such requests by a member
// template `hosted_requests<Hosted>`, which becomes a base class of `hosted<P>` and derives from `request_callbacks`.

#include <chrono>
#include <cstdint>
#include <expected>
#include <map>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline v0::detail {

/// Identifies a request. A protocol may number its reads apart from its other requests.
struct request_id {
    std::uint64_t number;
    bool is_read = false;

    friend bool operator<(const request_id& a, const request_id& b) noexcept {
        return a.number != b.number ? a.number < b.number : b.is_read && !a.is_read;
    }
};

/// Calls the callback of each request once, and never from within the call that began a request.
template <class Hosted, class Event>
class request_callbacks {
public:
    // NOLINTBEGIN(bugprone-crtp-constructor-accessibility): Hosted derives through the class of its protocol
    request_callbacks(const request_callbacks&) = delete;
    request_callbacks& operator=(const request_callbacks&) = delete;

protected:
    request_callbacks() = default;
    // NOLINTEND(bugprone-crtp-constructor-accessibility)
    ~request_callbacks() { delete table_; }

    /// Calls `begin(protocol, now, out)`, which returns the number of the request or a refusal. `done` later gets the
    /// refusal, or `result_of(event)`.
    template <class Result, class Begin, class ResultOf>
    void request(bool is_read, callback<void(Result)> done, Begin begin, ResultOf result_of) {
        if (table_ == nullptr) table_ = new table(static_cast<Hosted&>(*this));
        table& t = static_cast<table&>(*table_);
        const beginning scope(t.beginnings);
        t.hosted.call([&](auto& protocol, steady_time now, auto& out) {
            const auto number = begin(protocol, now, out);
            if (number.has_value()) {
                t.pending[{*number, is_read}] = [done = std::move(done),
                                                 result_of](const Event& e) mutable {
                    if (done) done(result_of(e));
                };
            } else if (done) {
                // Without a delay, a callback that retries at once would stop simulated time.
                t.defer(std::chrono::milliseconds(1),
                        [done = std::move(done), why = number.error()]() mutable {
                            done(Result(std::unexpect, why));
                        });
            }
        });
    }

    /// Passes the event that ends a request to its callback. Returns: false if the request has none.
    bool complete(request_id id, const Event& e) {
        return table_ != nullptr && table_->complete(id, e);
    }

private:
    // A program that makes no such request compiles only this interface.
    struct any_table {
        virtual ~any_table() = default;
        virtual bool complete(request_id id, const Event& e) = 0;
    };

    struct table final : any_table {
        explicit table(Hosted& h) noexcept : hosted(h) {}

        bool complete(request_id id, const Event& e) override {
            const auto found = pending.find(id);
            if (found == pending.end()) return false;
            callback<void(const Event&)> done = std::move(found->second);
            pending.erase(found);
            if (beginnings == 0)
                done(e);
            else
                defer({}, [done = std::move(done), e]() mutable { done(e); });
            return true;
        }

        // All deferred callbacks share one timer, since the host takes linear time to add one.
        void defer(std::chrono::nanoseconds delay, callback<void()> f) {
            deferred.push_back(std::move(f));
            if (deferred.size() > 1) return;
            hosted.host_->after(delay, [this] {
                std::vector<callback<void()>> due;
                due.swap(deferred);
                for (callback<void()>& next : due) next();
            });
        }

        Hosted& hosted;
        std::map<request_id, callback<void(const Event&)>> pending;
        std::vector<callback<void()>> deferred;
        int beginnings = 0;  // calls of `request` on the stack
    };

    class beginning {
    public:
        explicit beginning(int& count) noexcept : count_(++count) {}
        beginning(const beginning&) = delete;
        beginning& operator=(const beginning&) = delete;
        ~beginning() { --count_; }

    private:
        int& count_;
    };

    any_table* table_ = nullptr;
};

}  // namespace coterie::inline v0::detail
