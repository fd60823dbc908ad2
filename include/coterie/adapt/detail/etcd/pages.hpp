// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads a range of etcd in pages, all as of the revision of the first.
//
// etcd limits a page by the number of keys, and a value may have a megabyte. So the first page is short, and each next
// one is as long as the values so far allow.

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/base64.hpp>
#include <coterie/adapt/detail/etcd/errors.hpp>
#include <coterie/adapt/detail/etcd/json.hpp>
#include <coterie/adapt/detail/etcd/queues.hpp>
#include <coterie/adapt/etcd_requests.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

class etcd_pages {
public:
    etcd_pages() = default;
    /// Reads `span`, and keeps what belongs to `keys`.
    etcd_pages(coordination::key_range keys, const json& span)
        : keys_(std::move(keys)), from_(bytes_in(span, "key")), end_(bytes_in(span, "range_end")) {}

    /// Returns the request for the next page.
    [[nodiscard]] etcd_call next() const {
        json range{{"key", to_base64(from_)}};
        if (!end_.empty()) {
            range["range_end"] = to_base64(end_);
            range["limit"] = std::to_string(limit_);
        }
        if (has_begun()) range["revision"] = std::to_string(found_.revision);
        return {.path = "/v3/kv/range", .text = text_of(range)};
    }
    /// Takes a page, or the error instead. Returns: whether to ask for `next()`; otherwise `result()` is final.
    [[nodiscard]] bool take(const json& page, const etcd_error& error, std::size_t max_bytes);

    [[nodiscard]] bool has_begun() const noexcept { return found_.revision != 0; }
    [[nodiscard]] coordination::reply& result() noexcept { return found_; }

private:
    static constexpr std::size_t first_limit = 16;
    static constexpr std::size_t growth = 16;
    static constexpr std::size_t page_bytes = std::size_t{1} << 20;

    bool fail(coordination::reply why) {
        found_ = std::move(why);
        return false;
    }

    coordination::key_range keys_;
    std::string from_;
    std::string end_;  // empty: one key
    std::size_t limit_ = first_limit;
    std::size_t bytes_ = 0;
    coordination::reply found_;
};

/// If etcd compacts the revision between two pages, the error is `unavailable`, and the client reads again.
inline bool etcd_pages::take(const json& page, const etcd_error& error, std::size_t max_bytes) {
    using enum coordination::store_errc;
    if (error) {
        const bool may_be_too_long =
            error.what == too_large || (error.cause == etcd_cause::late && has_begun());
        if (!may_be_too_long || end_.empty() || limit_ == 1) return fail(error.as_reply());
        limit_ = std::max<std::size_t>(limit_ / growth, 1);
        return true;
    }
    if (!has_begun()) found_.revision = header_in(page, "revision");
    std::vector<coordination::key_value> keys = keys_in(page);
    const bool has_more = !end_.empty() && is_true(page, "more");
    if (!has_begun() || (has_more && (keys.empty() || keys.back().key < from_)))
        return fail({.error = no_answer, .reason = "the response is no page of the range"});
    if (has_more) from_ = keys.back().key + '\0';
    std::size_t bytes = 0;
    for (coordination::key_value& k : keys) {
        const std::size_t size = k.key.size() + k.value.size();
        bytes += sizeof k + size;
        if (!belongs_to(keys_, k)) continue;
        bytes_ += size;
        found_.keys.push_back(std::move(k));
    }
    if (bytes_ > max_bytes)
        return fail({.error = too_large,
                     .reason = "the range has more than max_read_bytes, which is " +
                               std::to_string(max_bytes)});
    if (has_more)
        limit_ = std::clamp<std::size_t>(page_bytes / (bytes / keys.size()), 1, limit_ * growth);
    return has_more;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
