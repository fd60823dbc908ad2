// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a host stores the records of a protocol, and recovers it from them. core/host.hpp includes this header.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/basic_host.hpp>
#include <coterie/core/detail/failure_of.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host_status.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

template <hostable_protocol P>
expected<void, host_error> hosted<P>::recover() {
    if (log_ == nullptr) return {};
    any_record_log& log = log_->log();
    const auto refuse = [](std::string what, const auto& error) {
        error.append_to(what += ": ");
        return unexpected(host_error{host_errc::bad_record, std::move(what)});
    };
    if (log.covered() > 0) {
        const auto bytes = log.read_snapshot();
        if (!bytes.has_value()) return unexpected(storage_error(bytes.error()));
        reader r(*bytes, detail::own_limits);
        const auto found = decode_version<typename P::snapshot>(r);
        if (!found.has_value()) return refuse("snapshot", found.error());
        if (!r.finish()) return refuse("snapshot", r.error());
        if constexpr (requires { protocol_.try_restore(log.covered(), *found); }) {
            const auto restored = protocol_.try_restore(log.covered(), *found);
            if (!restored.has_value()) return refuse("state in the snapshot", restored.error());
        } else {
            auto why = detail::failure_of("restore", [&]() -> decltype(auto) {
                return protocol_.restore(log.covered(), *found);
            });
            if (why) return unexpected(host_error{host_errc::bad_record, *std::move(why)});
        }
    }
    std::optional<host_error> bad;
    const auto read = log.replay([&](std::uint64_t number, std::span<const std::byte> record) {
        reader r(record, detail::own_limits);
        const auto found = decode_version<typename P::record>(r);
        if (!found.has_value() || !r.finish()) {
            const decode_error why = found.has_value() ? r.error() : found.error();
            bad = refuse("record " + std::to_string(number), why).error();
            return false;
        }
        const auto why = detail::failure_of(
            "replay", [&]() -> decltype(auto) { return protocol_.replay(number, *found); });
        if (why) bad = {host_errc::bad_record, "record " + std::to_string(number) + ": " + *why};
        return !why;
    });
    if (bad.has_value()) return unexpected(*std::move(bad));
    if (!read.has_value()) return unexpected(storage_error(read.error()));
    if constexpr (requires { protocol_.storage_problem(); }) {
        if (std::string why = protocol_.storage_problem(); !why.empty())
            return unexpected(host_error{host_errc::storage, std::move(why)});
    }
    // The repair comes last, so that the files of a later program stay as they are.
    if (const auto repaired = log.repair(); !repaired.has_value())
        return unexpected(storage_error(repaired.error()));
    durable_ = log.next() - 1;
    return {};
}

// After each call, since a snapshot comes after the records of its own call, and before those of the next one.
template <hostable_protocol P>
void hosted<P>::persist() {
    if constexpr (is_persistent) {
        if (out_.records.empty() && !out_.snapshot.has_value()) return;
        for (const auto& request : out_.records) {
            record_.clear();
            writer w(record_);
            encode_newest(w, request.record);
            log_->add(request.token, record_);
        }
        out_.records.clear();
        if (out_.snapshot.has_value()) {
            std::vector<std::byte> bytes;
            writer w(bytes);
            encode_newest(w, out_.snapshot->snapshot);
            if (host_->has_log()) host_->observer_->took_snapshot(*this, bytes.size());
            log_->add_snapshot(out_.snapshot->covers, std::move(bytes));
            out_.snapshot.reset();
        }
        host_->store(*this);
    }
}

inline void host::store(detail::any_hosted& p) {
    if (is_halted_ || !p.log_->can_begin()) return;
    p.log_->begin();
    write(p);
}

inline void host::write(detail::any_hosted& p) {
    write_group(*p.log_, [this, &p](const auto& result) {
        if (!is_halted_) finish_store(p, result);
    });
}

inline void host::finish_store(detail::any_hosted& p,
                               const expected<void, record_log_error>& result) {
    if (has_log() && (p.problem_.has_value() || !result.has_value()))
        observer_->wrote(p, result.has_value() ? nullptr : &result.error());
    p.problem_ = result.has_value() ? std::nullopt : std::optional(result.error());
    if (!result.has_value() && can_repeat(result.error().code)) {
        return after(disk_full_retry, [this, &p] { write(p); });
    }
    if (!result.has_value()) {
        halt_on_failure("records cannot be written, and this node has stopped: " +
                        to_string(result.error()));
        return on_storage_failure(result.error());
    }
    ++status_.groups;
    const persist_token durable = p.log_->finish();
    store(p);
    p.persisted(durable);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
