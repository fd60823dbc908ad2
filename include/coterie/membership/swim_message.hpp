// SPDX-License-Identifier: BSL-1.0
#pragma once

// The messages between nodes of `swim` (membership/swim.hpp). Each message is a short head and as much news as fits. It
// is stored as the bytes that go to the network. So its size is known exactly, and nothing is allocated.
//
// News of a member is what others believe of it, with an incarnation. Its profile is what the member says of itself.
// Only the member changes its profile, and others pass on the bytes as they are.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/detail/message_body.hpp>
#include <coterie/membership/member_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// The purpose of a message between members.
enum class swim_kind : std::uint8_t {
    ping,           ///< asks whether the receiver is there
    ack,            ///< answers a ping
    ping_request,   ///< asks the receiver to ping another member
    indirect_ack,   ///< tells that the other member has answered
    nack,           ///< tells that the other member has not answered yet
    gossip,         ///< carries only news
    state_request,  ///< carries everything that the sender knows, and asks for the same
    state_answer,   ///< answers a state_request
};

[[nodiscard]] constexpr const char* describe(swim_kind kind) noexcept {
    switch (kind) {
        case swim_kind::ping: return "ping";
        case swim_kind::ack: return "ack";
        case swim_kind::ping_request: return "ping request";
        case swim_kind::indirect_ack: return "indirect ack";
        case swim_kind::nack: return "nack";
        case swim_kind::gossip: return "gossip";
        case swim_kind::state_request: return "state request";
        case swim_kind::state_answer: return "state answer";
    }
    return "unknown message";
}

/// The longest name of a member, in bytes. Hosts have the same limit.
inline constexpr std::size_t max_member_name = 127;
/// The longest address of a member, in bytes.
inline constexpr std::size_t max_member_address = 255;
/// The largest profile, in bytes: an address, metadata and unreachable members. News with a profile fits any datagram.
inline constexpr std::size_t max_profile = 900;

/// The largest incarnation. A count or the nanoseconds since 1970 never reach it.
inline constexpr std::uint64_t max_incarnation = std::uint64_t{1} << 62;

/// How a member fails to reach another one that others do reach.
enum class link_report : std::uint8_t {
    one_way,   ///< the member hears the other one, but is not heard
    both_ways  ///< neither hears the other
};

/// Everything that a member says of itself. A view.
struct member_profile {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::uint32_t process = 0;  ///< a number of this start of the member
    /// Another process of the same name that the member has heard of, or 0.
    std::uint32_t rival = 0;
    std::string_view address{};
    std::string_view metadata{};
    /// Names, one after another, each after its `link_report`.
    std::span<const std::byte> unreachable{};
    // NOLINTEND(readability-redundant-member-init)

    /// Appends the profile in its one encoding.
    void encode(writer& w) const {
        w.fixed(process);
        w.fixed(rival);
        w.string(address);
        w.string(metadata);
        w.raw(unreachable);
    }
    /// Reads the profile that all of `r` holds. Errors: those of the reader.
    [[nodiscard]] static member_profile decode(reader& r) {
        member_profile p{.process = r.fixed<std::uint32_t>(), .rival = r.fixed<std::uint32_t>()};
        p.address = r.string();
        if (p.address.size() > max_member_address) (void)r.fail(decode_errc::limit_exceeded);
        p.metadata = r.string();
        const std::size_t begin = r.offset();
        while (r.ok() && r.remaining() > 0) {
            if (r.fixed<std::uint8_t>() > 1) (void)r.fail(decode_errc::invalid_value);
            if (r.string().size() > max_member_name) (void)r.fail(decode_errc::limit_exceeded);
        }
        p.unreachable = r.read_since(begin);
        return p;
    }
    /// Calls `f(name, link_report)` for each member that this one cannot reach.
    template <std::invocable<std::string_view, link_report> F>
    void for_each_unreachable(F&& f) const {
        reader r(unreachable);
        while (r.remaining() > 0) {
            const auto how = static_cast<link_report>(r.fixed<std::uint8_t>());
            f(r.string(), how);
        }
    }
};

/// One piece of news in a message. A view of the message.
struct swim_news {
    /// The kind of news, which decides which fields it has.
    enum class kind : std::uint8_t {
        member,   ///< what is believed of a member: name, state, incarnation, accuser of a suspect
        profile,  ///< the same, with its profile and the incarnation that this is from
        broadcast,  ///< of an application: name and process of the member, its number, payload
        target,     ///< the member that is to be asked: its name, and its process
    };

    // NOLINTBEGIN(readability-redundant-member-init)
    kind is = kind::member;
    member_state state = member_state::alive;
    std::string_view name{};
    std::uint64_t incarnation = 0;
    std::uint32_t accuser = 0;              ///< the process that suspects it
    std::uint64_t profile_incarnation = 0;  ///< at most `incarnation`
    std::span<const std::byte> profile{};   ///< encoded
    std::uint32_t origin = 0;
    std::uint64_t number = 0;
    std::string_view payload{};
    // NOLINTEND(readability-redundant-member-init)

    /// Returns whether it says that the process of its profile was removed. A member that leaves sends no profile.
    [[nodiscard]] bool is_removal() const noexcept {
        return is == kind::profile && state == member_state::left;
    }

    /// Appends it in its one encoding.
    void encode(writer& w) const {
        w.fixed(static_cast<std::uint8_t>(static_cast<int>(is) << 4 | static_cast<int>(state)));
        w.string(name);
        if (is == kind::broadcast) {
            w.fixed(origin);
            w.varint(number);
            return w.string(payload);
        }
        if (is == kind::target) return w.fixed(origin);
        w.varint(incarnation);
        if (state == member_state::suspect) w.fixed(accuser);
        if (is != kind::profile) return;
        w.varint(incarnation - profile_incarnation);
        w.bytes(profile);
    }
    /// Reads one, and judges its profile if there is one. Errors: those of the reader.
    [[nodiscard]] static swim_news decode(reader& r) {
        swim_news n = decode_trusted(r);
        if (n.payload.size() > max_profile) (void)r.fail(decode_errc::limit_exceeded);
        if (n.name.empty() || n.name.size() > max_member_name)
            (void)r.fail(decode_errc::invalid_value);
        if (n.incarnation > max_incarnation) (void)r.fail(decode_errc::out_of_range);
        if (n.is != kind::profile || !r.ok()) return n;
        if (n.profile_incarnation > n.incarnation || n.profile_incarnation == 0)
            (void)r.fail(decode_errc::invalid_value);
        if (n.profile.size() > max_profile) (void)r.fail(decode_errc::limit_exceeded);
        reader inner(n.profile);
        (void)member_profile::decode(inner);
        if (!inner.ok()) (void)r.fail(inner.error().code);
        return n;
    }
    /// The size of a piece of news that was judged before, and stands at the beginning of `news`.
    [[nodiscard]] static std::size_t size_of(std::span<const std::byte> news) noexcept {
        const auto skip_varint = [&](std::size_t at) {
            while ((static_cast<unsigned>(news[at]) & 0x80) != 0) ++at;
            return at + 1;
        };
        // A length of up to two bytes and what it counts.
        const auto skip_text = [&](std::size_t at) {
            const auto low = static_cast<std::size_t>(news[at]);
            if (low < 0x80) return at + 1 + low;
            return at + 2 + (low - 0x80) + (static_cast<std::size_t>(news[at + 1]) << 7);
        };
        const auto tag = static_cast<unsigned>(news[0]);
        const auto is = static_cast<kind>(tag >> 4);
        std::size_t at = skip_text(1);
        if (is == kind::target) return at + 4;
        if (is == kind::broadcast) return skip_text(skip_varint(at + 4));
        at = skip_varint(at);
        if (static_cast<member_state>(tag & 15) == member_state::suspect) at += 4;
        return is == kind::profile ? skip_text(skip_varint(at)) : at;
    }
    /// The same for what was judged before.
    [[nodiscard]] static swim_news decode_trusted(reader& r) {
        const auto tag = r.fixed<std::uint8_t>();
        swim_news n{.is = static_cast<kind>(tag >> 4),
                    .state = static_cast<member_state>(tag & 15)};
        if (n.is > kind::target || n.state > member_state::left)
            (void)r.fail(decode_errc::invalid_value);
        if (n.is >= kind::broadcast && n.state != member_state::alive)
            (void)r.fail(decode_errc::invalid_value);
        n.name = r.string();
        if (n.is == kind::broadcast) {
            n.origin = r.fixed<std::uint32_t>();
            n.number = r.varint();
            n.payload = r.string();
            return n;
        }
        if (n.is == kind::target) {
            n.origin = r.fixed<std::uint32_t>();
            return n;
        }
        n.incarnation = r.varint();
        if (n.state == member_state::suspect) n.accuser = r.fixed<std::uint32_t>();
        if (n.is != kind::profile) return n;
        n.profile_incarnation = n.incarnation - r.varint();
        n.profile = r.bytes();
        return n;
    }
};

/// A message between members. A regular type; a decoded message holds only valid news.
class swim_message {
public:
    swim_message() = default;
    /// Requires: `news` are encoded pieces of news, one after another.
    swim_message(swim_kind kind, std::uint32_t process, std::uint32_t sequence,
                 std::span<const std::byte> news, bool is_last = true)
        : body_(news), process_(process), sequence_(sequence), kind_(kind), is_last_(is_last) {}

    /// Returns the purpose of the message.
    [[nodiscard]] swim_kind kind() const noexcept { return kind_; }
    /// Returns the number of the process that has sent the message. A restarted member has another one.
    [[nodiscard]] std::uint32_t process() const noexcept { return process_; }
    /// Returns the number that the answer repeats.
    [[nodiscard]] std::uint32_t sequence() const noexcept { return sequence_; }
    /// Returns whether this is the last part of the sender's state.
    [[nodiscard]] bool is_last() const noexcept { return is_last_; }
    /// Returns the encoded news.
    [[nodiscard]] std::span<const std::byte> news() const noexcept { return body_.bytes(); }

    /// Calls `f(const swim_news&, std::span<const std::byte>)` for each piece of news, with its encoding.
    template <std::invocable<const swim_news&, std::span<const std::byte>> F>
    void for_each(F&& f) const {
        reader r(news(), own_news);
        while (r.remaining() > 0) {
            const std::size_t begin = r.offset();
            const swim_news n = swim_news::decode_trusted(r);
            f(n, r.read_since(begin));
        }
    }

    /// Appends "ping 7, news of b" with the first three names.
    void append_to(std::string& out) const;

    friend bool operator==(const swim_message&, const swim_message&) = default;

private:
    static constexpr decode_limits own_news{.max_bytes = ~std::size_t{0}};

    detail::message_body body_;
    std::uint32_t process_ = 0;
    std::uint32_t sequence_ = 0;
    swim_kind kind_ = swim_kind::gossip;
    bool is_last_ = true;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership

// --- details ---------------------------------------------------------------------------------------

inline void coterie::membership::swim_message::append_to(std::string& out) const {
    out += describe(kind_);
    if (sequence_ != 0) {
        out += ' ';
        coterie::detail::append_decimal(out, sequence_);
    }
    std::size_t count = 0;
    for_each([&](const swim_news& n, std::span<const std::byte>) {
        if (++count > 3) return;
        (out += ", ") += n.name;
        if (n.is == swim_news::kind::broadcast) out += " says something";
        if (n.is < swim_news::kind::broadcast) (out += ' ') += describe(n.state);
    });
    if (count <= 3) return;
    out += " and ";
    coterie::detail::append_decimal(out, count - 3);
    out += " more";
}

/// A byte for the kind, the process, the sequence, and the news with their length.
template <>
struct coterie::codec<coterie::membership::swim_message> {
    using swim_message = membership::swim_message;

    static void encode(writer& w, const swim_message& m) {
        w.fixed(static_cast<std::uint8_t>(static_cast<int>(m.kind()) << 1 | (m.is_last() ? 1 : 0)));
        w.fixed(m.process());
        w.varint(m.sequence());
        w.bytes(m.news());
    }
    [[nodiscard]] static expected<swim_message, decode_error> decode(reader& r) {
        const auto tag = r.fixed<std::uint8_t>();
        const auto kind = static_cast<membership::swim_kind>(tag >> 1);
        if (kind > membership::swim_kind::state_answer) return r.fail(decode_errc::invalid_value);
        const auto process = r.fixed<std::uint32_t>();
        const std::uint64_t sequence = r.varint();
        if (sequence > 0xFFFF'FFFF) return r.fail(decode_errc::out_of_range);
        const auto news = r.bytes();
        if (!r.ok()) return unexpected(r.error());
        reader inner(news, r.limits());
        while (inner.ok() && inner.remaining() > 0) (void)membership::swim_news::decode(inner);
        if (!inner.ok()) return r.fail(inner.error().code);
        if (news.size() > membership::detail::message_body::room && !r.count_memory(news.size(), 1))
            return unexpected(r.error());
        return swim_message(kind, process, static_cast<std::uint32_t>(sequence), news,
                            (tag & 1) != 0);
    }
};
