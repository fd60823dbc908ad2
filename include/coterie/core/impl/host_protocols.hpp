// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a host adds its protocols, finds them, and reports their status. core/host.hpp includes this header.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/core/assert.hpp>
#include <coterie/core/basic_host.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/protocol_hooks.hpp>
#include <coterie/core/detail/type_tag.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host_status.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

template <hostable_protocol P>
expected<hosted<P>*, host_error> host::add(std::string_view protocol_name, P p) {
    detail::hook::refuse_near_misses<P>();
    assert_own_thread();
    if (auto bad = check_name(protocol_name)) return unexpected(*std::move(bad));
    std::unique_ptr<group_commit> log;
    if constexpr (persistent_protocol<P>) {
        const auto opened = open_log(std::string(protocol_name));
        if (opened.has_value()) {
            log = std::make_unique<group_commit>(*opened);
        } else if (detail::hook::needs_storage<P> || opened.error().code != host_errc::no_storage) {
            return unexpected(opened.error());
        }
    }
    if constexpr (detail::hook::run_on::is_in<P>) {
        const host_traits told = traits_for(protocol_name, log.get(), detail::tag_of<P>);
        p.run_on(told);
    }
    std::unique_ptr<detail::any_hosted> owned(
        new hosted<P>(*this, std::string(protocol_name), std::move(p)));
    auto* const added = static_cast<hosted<P>*>(owned.get());
    added->log_ = std::move(log);
    if constexpr (persistent_protocol<P>) {
        if (auto bad = added->recover()) return unexpected(*std::move(bad));
    }
    if constexpr (detail::hook::gossips_addresses<P>) expect_address_gossip();
    adopt(std::move(owned));
    return added;
}

template <hostable_protocol P>
hosted<P>* host::find(std::string_view protocol_name) const {
    detail::any_hosted* const found = find_any(protocol_name);
    if (found == nullptr) return nullptr;
    COTERIE_ASSERT(detail::is_tag_of<P>(*found->type_));
    return static_cast<hosted<P>*>(found);
}

template <hostable_protocol P>
bool host::runs(std::string_view protocol_name) const {
    const detail::any_hosted* const found = find_any(protocol_name);
    return found != nullptr && detail::is_tag_of<P>(*found->type_);
}

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL host::host(std::string name, std::uint64_t boot, rng random)
    : name_(std::move(name)), boot_(boot), random_(random) {}

COTERIE_DETAIL_DECL host::~host() { end_protocols(); }

COTERIE_DETAIL_DECL std::optional<host_error> host::check_name(
    std::string_view protocol_name) const {
    if (protocol_name.empty() || protocol_name.size() > max_protocol_name)
        return host_error{host_errc::bad_name, std::string(protocol_name)};
    if (find_any(protocol_name) != nullptr)
        return host_error{host_errc::name_taken, std::string(protocol_name)};
    return std::nullopt;
}

COTERIE_DETAIL_DECL void host::adopt(std::unique_ptr<detail::any_hosted> owned) {
    detail::any_hosted* const p = owned.get();
    p->turn_ = {steady_time::min(), protocols_.size()};
    protocols_.push_back(std::move(owned));
    places_[p->name_] = p->turn_.second;
    deadlines_.emplace(p->turn_, p);
    arm();
}

COTERIE_DETAIL_DECL host_status host::status() const noexcept {
    host_status all = status_;
    for (const auto& p : protocols_)
        if (const auto& why = p->problem_;
            why.has_value() && (detail::found_no_room(*why) || can_repeat(why->code)))
            all.is_disk_full = true;
    return all;
}

COTERIE_DETAIL_DECL std::string host::storage_problem() const {
    for (const auto& p : protocols_)
        if (const auto& why = p->problem_; why.has_value()) return to_string(*why);
    return {};
}

COTERIE_DETAIL_DECL std::string host::status_text() const {
    std::string text = "host ";
    status().append_to(text);
    append_status(text);
    for (const auto& p : protocols_) {
        ((text += '\n') += p->name_) += ' ';
        p->append_status(text);
    }
    return text;
}

COTERIE_DETAIL_DECL host_traits host::traits_for(std::string_view protocol_name, group_commit* log,
                                                 const detail::type_tag& type) const {
    const auto less = [](std::size_t limit, std::size_t header) {
        return limit < header ? 0 : limit - header;
    };
    host_traits told = traits();
    told.limits.written_by = wire_release::commit_ec43dc4;  // `receive` decodes so.
    // A packet begins with the name, its length and two versions. A record begins with one version.
    told.max_message = less(told.max_message, protocol_name.size() + 3);
    if (log != nullptr) told.max_record = less(log->log().max_record_bytes(), 1);
    told.node = name_;
    told.has_storage = log != nullptr;
    for (const auto& other : protocols_) told.instance += detail::is_same_type(type, *other->type_);
    return told;
}

COTERIE_DETAIL_DECL detail::any_hosted* host::find_any(
    std::string_view protocol_name) const noexcept {
    const auto found = places_.find(protocol_name);
    return found == places_.end() ? nullptr : protocols_[found->second].get();
}

COTERIE_DETAIL_DECL void host::end_protocols() noexcept {
    assert_outside_callbacks();
    places_.clear();
    deadlines_.clear();
    deferring_.clear();
    for (auto& p : std::exchange(protocols_, {})) p.reset();
    // What dies with a timer may cancel another one.
    std::exchange(timers_, {});
}

COTERIE_DETAIL_DECL bool host::is_durable() const noexcept {
    for (const auto& p : protocols_)
        if (p->log_ != nullptr && !p->log_->is_idle()) return false;
    return true;
}

COTERIE_DETAIL_DECL bool host::is_flushed() const {
    for (const auto& p : protocols_)
        if (!p->is_flushed()) return false;
    return true;
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI
