// SPDX-License-Identifier: BSL-1.0
#pragma once

// An idempotency table in an SQLite file. It runs the work of a request once, and gives each retry the same response,
// also after a crash. Request threads share it.
//
//   auto calls = adapt::sqlite_idempotency_table<receipt>::open("calls.sqlite");
//   const auto response = calls->run(key, request, [&] { return charge(request); });
//
// The claim is durable before the work starts, and the response before `run` returns it. A crash between the two leaves
// it unknown whether the work took effect. The next retry then runs the work again, and tells it so.
//
// retry/idempotency_table.hpp has a table in memory, or on a store of your own. Link with coterie::sqlite, or -lsqlite3.
// Source: Stripe, "Idempotent requests"; IETF draft-ietf-httpapi-idempotency-key-header, for the errors.

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/sqlite/call_claims.hpp>
#include <coterie/adapt/detail/sqlite/call_file.hpp>
#include <coterie/adapt/sqlite_call_error.hpp>  // IWYU pragma: export
#include <coterie/adapt/sqlite_rows.hpp>        // IWYU pragma: export
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/key_encoding.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Options of an sqlite_idempotency_table.
struct sqlite_idempotency_options {
    /// How long a response is kept, or `no_limit`. Only the time while the file is open counts.
    std::chrono::nanoseconds remember_for = std::chrono::hours(24);
    const char* vfs = nullptr;  ///< the name of SQLite's file layer; null: that of the system
    /// How long work in flight keeps its retries out. After that, a retry runs the work again beside the first run.
    /// Set it only if work can hang, and its storage rejects older fencing tokens.
    std::chrono::nanoseconds max_work_time = no_limit;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(max_work_time);
        if (max_work_time.count() <= 0) return "max_work_time: expected more than 0";
        COTERIE_DETAIL_REFUSE_OVERFLOW(remember_for);
        if (remember_for.count() <= 0) return "remember_for: expected more than 0";
        return nullptr;
    }
};

/// What the work of a request is told, if it takes an argument.
struct call_claim {
    /// The fencing token. It is larger than that of each earlier run in this file.
    std::uint64_t token;
    /// Whether an earlier run of this key stored no response. Its effect may exist already, so look before you act.
    bool is_rerun;
};

namespace detail {

template <class Work>
auto start_work(Work& work, [[maybe_unused]] call_claim claim) {
    if constexpr (std::invocable<Work&, call_claim>) {
        return work(claim);
    } else {
        return work();
    }
}

/// What `run` returns if the work returns `Done`: the response, or the work's expected of it.
template <class Response, class Done>
struct work_result {
    using type = Response;
};
template <class Response, class Error>
struct work_result<Response, expected<Response, Error>> {
    using type = expected<Response, Error>;
};

inline std::string_view text_of_bytes(std::span<const std::byte> bytes) noexcept {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

/// Files store the result, so it must never change. A client that finds a collision misleads only itself.
template <class Request>
std::uint64_t request_fingerprint(const Request& request) {
    if constexpr (std::convertible_to<const Request&, std::string_view>) {
        return hash_of(hash_key{0, 0}, std::string_view(request));
    } else {
        return detail::request_fingerprint(text_of_bytes(encode(request)));
    }
}

/// Returns whether an earlier build of the program gave this request the stored fingerprint.
///
/// That build may have written defaults that this one knows to be constant. And 0.3.0 omitted those that it only assumed to be.
/// The key's form is not tried, because it omits computed defaults, and so could take another request for this one.
template <class Request>
bool had_fingerprint(const Request& request, std::uint64_t stored) {
    using enum coterie::detail::struct_form;
    for (const auto form : {cautious, digest}) {
        const coterie::detail::scoped_value scope(coterie::detail::current_struct_form, form);
        if (detail::request_fingerprint(request) == stored) return true;
    }
    return false;
}

}  // namespace detail

/// Runs the work of each idempotency key once, and keeps its response in a file.
///
/// It never evicts a response early, and its memory does not grow with the number of keys. Complexity: two durable
/// transactions for a new key, and none for a retry. Thread safety: any number of threads; the work runs without a lock.
template <encodable Response = std::string, monotonic_clock Clock = boottime_clock>
class sqlite_idempotency_table {
public:
    /// Opens a file or creates one. Nobody else can open it meanwhile. Errors: see sqlite_errc. Complexity: linear in
    /// the file.
    [[nodiscard]] static expected<sqlite_idempotency_table, sqlite_error> open(
        const std::string& path, const sqlite_idempotency_options& options = {},
        Clock clock = Clock()) {
        if (const char* const bad = options.find_bad())
            return unexpected(sqlite_error{sqlite_errc::bad_option, path, bad});
        auto file = detail::call_file::open(path, options.vfs);
        if (!file.has_value()) return unexpected(std::move(file.error()));
        return sqlite_idempotency_table(
            std::make_unique<shared>(*std::move(file), options, std::forward<Clock>(clock)));
    }

    /// Runs `work`, unless `key` has a response already. Returns: the response of the work, or the stored one.
    ///
    /// `request` is a string, or any value with a codec. A retry must have the same one. `work` takes a call_claim or
    /// nothing, and returns a `Response`. Errors: see sqlite_call_errc.
    ///
    /// Work that throws stores nothing, and a retry runs it again. The same holds for the error of work that returns a
    /// `expected<Response, E>`. That type is then the value of the result.
    template <class Request, class Work>
        requires std::convertible_to<const Request&, std::string_view> || encodable<Request>
    [[nodiscard]] auto run(std::string_view key, const Request& request, Work&& work) {
        using value = detail::work_result<Response, decltype(detail::start_work(work, {}))>::type;
        using result = expected<value, sqlite_call_error>;

        std::string own_key(key);  // The work may change what `key` refers to.
        const auto had_fingerprint = [&request](std::uint64_t stored) {
            return detail::had_fingerprint(request, stored);
        };
        auto claim = shared_->begin(own_key, detail::request_fingerprint(request), had_fingerprint);
        if (!claim.has_value()) return result(unexpect, std::move(claim.error()));
        if (claim->response) return replay<result>(*claim->response);

        running_work running(*shared_, std::move(own_key), claim->token);
        value done = detail::start_work(work, {claim->token, claim->is_rerun});
        expected<void, sqlite_call_error> stored;
        if constexpr (std::same_as<value, Response>) {
            stored = running.complete(done);
        } else if (done.has_value()) {
            stored = running.complete(*done);
        }
        if (!stored.has_value()) return result(unexpect, std::move(stored.error()));
        return result(std::in_place, std::move(done));
    }

private:
    struct shared {
        shared(detail::call_file file, const sqlite_idempotency_options& options, Clock&& given)
            : claims(std::move(file), options.remember_for, options.max_work_time),
              clock(std::forward<Clock>(given)),
              opened(clock.now()) {}

        auto begin(std::string_view key, std::uint64_t fingerprint, const auto& had_fingerprint) {
            const std::scoped_lock locked(mutex);
            return claims.begin(key, fingerprint, had_fingerprint, clock.now() - opened);
        }

        std::mutex mutex;
        detail::call_claims claims;
        Clock clock;
        steady_time opened;
    };

    /// Ends a claim exactly once, also if the work throws.
    class running_work {
    public:
        running_work(shared& table, std::string key, std::uint64_t token) noexcept
            : table_(&table), key_(std::move(key)), token_(token) {}
        running_work(const running_work&) = delete;
        running_work& operator=(const running_work&) = delete;
        ~running_work() {
            if (table_ == nullptr) return;
            const std::scoped_lock locked(table_->mutex);
            table_->claims.interrupt(key_, token_);
        }

        [[nodiscard]] expected<void, sqlite_call_error> complete(const Response& response) {
            std::string bytes(detail::text_of_bytes(encode(response)));
            shared& table = *std::exchange(table_, nullptr);
            const std::scoped_lock locked(table.mutex);
            return table.claims.complete(key_, token_, std::move(bytes),
                                         table.clock.now() - table.opened);
        }

    private:
        shared* table_;
        std::string key_;
        std::uint64_t token_;
    };

    explicit sqlite_idempotency_table(std::unique_ptr<shared> opened) noexcept
        : shared_(std::move(opened)) {}

    template <class Result>
    static Result replay(const std::string& bytes) {
        auto response =
            decode<Response>(std::as_bytes(std::span(bytes)), coterie::detail::stored_limits());
        if (response.has_value()) return Result(std::in_place, *std::move(response));
        return unexpected(
            sqlite_call_error{sqlite_call_errc::unreadable_response, to_string(response.error())});
    }

    std::unique_ptr<shared> shared_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
