// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a host stores the records of a protocol, and recovers it from them. core/host.hpp includes this header.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/basic_host.hpp>
#include <coterie/core/detail/failure_of.hpp>
#include <coterie/core/detail/protocol_hooks.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host_status.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

namespace detail {

template <class Error>
std::string refusal_of(std::string what, const Error& error) {
    error.append_to(what);
    return what;
}

}  // namespace detail

template <hostable_protocol P>
std::optional<host_error> hosted<P>::recover() {
    if (log_ == nullptr) return std::nullopt;
    const auto restore = [this](persist_token covered, reader& r) -> std::optional<std::string> {
        const auto found = decode_version<typename P::snapshot>(r);
        if (!found.has_value()) return detail::refusal_of("snapshot: ", found.error());
        if (!r.finish()) return detail::refusal_of("snapshot: ", r.error());
        if constexpr (detail::hook::try_restore::is_in<P>) {
            const auto restored = protocol_.try_restore(covered, *found);
            if (restored.has_value()) return std::nullopt;
            return detail::refusal_of("state in the snapshot: ", restored.error());
        } else {
            return detail::failure_of(
                "restore", [&]() -> decltype(auto) { return protocol_.restore(covered, *found); });
        }
    };
    const auto replay = [this](persist_token number, reader& r) -> std::optional<std::string> {
        [[maybe_unused]] reader unread = r;
        const auto found = decode_version<typename P::record>(r);
        if constexpr (detail::hook::explain_undecodable::is_in<P>) {
            std::string why = found.has_value() ? "" : protocol_.explain_undecodable(unread);
            if (!why.empty()) return why;
        }
        if (!found.has_value()) return detail::refusal_of("", found.error());
        if (!r.finish()) return detail::refusal_of("", r.error());
        return detail::failure_of(
            "replay", [&]() -> decltype(auto) { return protocol_.replay(number, *found); });
    };
    if (auto bad = read_log(restore, replay)) return bad;
    if constexpr (detail::hook::storage_problem::is_in<P>) {
        if (std::string why = protocol_.storage_problem(); !why.empty())
            return host_error{host_errc::storage, std::move(why)};
    }
    // The repair comes last, so that the files of a later program stay as they are.
    return repair_log();
}

namespace detail {

/// The encoding of a snapshot is `head` and then `bytes`.
struct snapshot_encoding {
    std::vector<std::byte> head;
    std::vector<std::byte> bytes;
};

/// A codec may name the member that it writes last, by `writer::bytes`. A name that it inherits does not count.
template <class T>
concept has_trailing_bytes =
    std::same_as<decltype(codec<T>::trailing_bytes), std::vector<std::byte> T::* const>;

/// Moves large trailing bytes out of the snapshot, since a copy would pause the host as the encoding of a state does.
template <class Snapshot>
snapshot_encoding encode_snapshot(Snapshot& snapshot) {
    snapshot_encoding encoded;
    if constexpr (has_trailing_bytes<Snapshot>) {
        std::vector<std::byte>& state = snapshot.*codec<Snapshot>::trailing_bytes;
        if (state.size() > group_commit::snapshot_part) encoded.bytes.swap(state);
    } else if constexpr (requires { versioned_codec<Snapshot>::all_bytes; }) {
        // This member is the whole encoding, and has no length before it.
        encoded.bytes.swap(snapshot.*versioned_codec<Snapshot>::all_bytes);
    }
    const bool is_moved = !encoded.bytes.empty();
    writer w(is_moved ? encoded.head : encoded.bytes);
    encode_newest(w, snapshot);
    if (is_moved && has_trailing_bytes<Snapshot>) {
        encoded.head.pop_back();  // This is the length of the member that was left empty.
        w.varint(encoded.bytes.size());
    }
    return encoded;
}

}  // namespace detail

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
            auto [head, bytes] = detail::encode_snapshot(out_.snapshot->snapshot);
            if (host_->has_log())
                host_->observer_->took_snapshot(*this, head.size() + bytes.size());
            log_->add_snapshot(out_.snapshot->covers, std::move(head), std::move(bytes));
            out_.snapshot.reset();
        }
        host_->store(*this);
    }
}

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL std::optional<host_error> detail::any_hosted::read_log(loader restore,
                                                                           loader replay) {
    any_record_log& log = log_->log();
    if (log.covered() > 0) {
        const auto bytes = log.read_snapshot();
        if (!bytes.has_value()) return storage_error(bytes.error());
        reader r(*bytes, own_limits);
        if (const auto why = restore(log.covered(), r))
            return host_error{host_errc::bad_record, *why};
    }
    std::string bad;
    const auto read = log.replay([&](std::uint64_t number, std::span<const std::byte> record) {
        reader r(record, own_limits);
        if (const auto why = replay(number, r))
            bad = "record " + std::to_string(number) + ": " + *why;
        return bad.empty();
    });
    if (!bad.empty()) return host_error{host_errc::bad_record, std::move(bad)};
    if (!read.has_value()) return storage_error(read.error());
    return std::nullopt;
}

COTERIE_DETAIL_DECL std::optional<host_error> detail::any_hosted::repair_log() {
    any_record_log& log = log_->log();
    if (const auto repaired = log.repair(); !repaired.has_value())
        return storage_error(repaired.error());
    durable_ = log.next() - 1;
    return std::nullopt;
}

COTERIE_DETAIL_DECL void host::store(detail::any_hosted& p) {
    if (is_halted_ || !p.log_->can_begin()) return;
    p.log_->begin();
    write(p);
}

COTERIE_DETAIL_DECL void host::write(detail::any_hosted& p) {
    write_group(*p.log_, [this, &p](const auto& result) {
        if (!is_halted_) finish_store(p, result);
    });
}

COTERIE_DETAIL_DECL void host::finish_store(detail::any_hosted& p,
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
        on_storage_failure(result.error());
        return report_failure();
    }
    ++status_.groups;
    const persist_token durable = p.log_->finish();
    store(p);
    p.persisted(durable);
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI
