// SPDX-License-Identifier: BSL-1.0
#pragma once

// The members of a cluster, as one node sees them. `swim` (membership/swim.hpp) keeps the list up to date.
//
//   for (const membership::member& m : protocol.members())
//       fmt::print("{} is {} at {}\n", m.name(), describe(m.state()), m.address());
//   if (const auto b = list.find("b"); b && b->state() == membership::member_state::alive) ...

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/row_index.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

namespace detail {

/// Makes room for one more element, an eighth at a time: doubling would waste half of a large table.
template <class T>
void reserve_one(std::vector<T>& v) {
    if (v.size() == v.capacity()) v.reserve(v.size() + v.size() / 8 + 8);
}

/// What is kept of a member.
struct member_row {
    // What it has last said of itself, encoded as news: so it is passed on by copying it. Null: the row is free.
    std::unique_ptr<std::byte[]> announcement;
    std::uint64_t incarnation = 0;
    std::uint64_t profile_incarnation = 0;  // of the announcement
    steady_time since;                      // when it came into its state
    std::uint32_t place = 0;                // among those that are up, or those that are not
    std::uint32_t suspicion = 0;            // of a suspect
    std::uint32_t round_trip = 0;           // in microseconds; 0: not measured
    std::uint32_t removed_process = 0;      // the last one of this name that was removed; 0: none
    std::uint16_t size = 0;                 // of the announcement, in bytes
    std::uint16_t profile_size = 0;         // at its end
    member_state state = member_state::alive;
    // A process at another address was refused under this name, and the known one has not responded since.
    bool is_contested = false;
    bool is_removed = false;  // its state is `left`, and its profile is that of `removed_process`

    [[nodiscard]] std::span<const std::byte> news() const noexcept {
        return {announcement.get(), size};
    }
    [[nodiscard]] std::span<const std::byte> profile() const noexcept {
        return news().last(profile_size);
    }
    /// It stands after the kind of the news and its own length, a byte each.
    [[nodiscard]] std::string_view name() const noexcept {
        const auto length = static_cast<std::size_t>(announcement[1]);
        return {reinterpret_cast<const char*>(announcement.get() + 2), length};
    }
};

}  // namespace detail

/// A member of the cluster, as this node sees it. A view that is valid until the list changes.
class member {
public:
    /// Returns the name of the member, and the state that this node believes it to be in.
    [[nodiscard]] std::string_view name() const noexcept { return row_->name(); }
    [[nodiscard]] member_state state() const noexcept { return row_->state; }
    /// Returns whether the member was removed with `swim::remove`. Its state is then `left`.
    [[nodiscard]] bool is_removed() const noexcept { return row_->is_removed; }
    /// Returns a number that grows with each change that the member announces of itself.
    [[nodiscard]] std::uint64_t incarnation() const noexcept { return row_->incarnation; }
    /// Returns the address that the member has announced.
    [[nodiscard]] std::string_view address() const { return profile().address; }
    /// Returns the text that the member's application has set.
    [[nodiscard]] std::string_view metadata() const { return profile().metadata; }
    /// Returns everything that the member says of itself.
    [[nodiscard]] member_profile profile() const {
        reader r(row_->profile());
        return member_profile::decode(r);
    }
    /// Returns how long the last answer to this node took, or 0 if none was measured.
    [[nodiscard]] std::chrono::microseconds round_trip() const noexcept {
        return std::chrono::microseconds(row_->round_trip);
    }

private:
    friend class member_list;
    explicit member(const detail::member_row& row) noexcept : row_(&row) {}

    const detail::member_row* row_;
};

/// All members that a node knows. The node itself and members that died or left lately are among them.
///
/// Thread safety: read it only on the thread that calls its protocol.
class member_list {
public:
    member_list(const member_list&) = delete;
    member_list& operator=(const member_list&) = delete;

    /// Returns the member of that name, if it is known. Complexity: constant.
    [[nodiscard]] std::optional<member> find(std::string_view name) const {
        const std::optional<std::uint32_t> id = find_row(name);
        if (!id.has_value()) return std::nullopt;
        return member(rows_[*id]);
    }
    /// Returns the number of known members.
    [[nodiscard]] std::size_t size() const noexcept {
        return up_.size() + dead_.size() + left_.size() + 1;
    }
    /// Returns the number of members that take part: alive or suspect, and this node.
    [[nodiscard]] std::size_t count_up() const noexcept { return up_.size() + 1; }
    /// Returns the number of members in a state. Complexity: constant.
    [[nodiscard]] std::size_t count(member_state s) const noexcept {
        return counts_[static_cast<std::size_t>(s)];
    }

    /// Goes through all members: this node first, the others in no special order.
    class iterator {
    public:
        using value_type = member;
        using difference_type = std::ptrdiff_t;

        iterator() = default;
        [[nodiscard]] member operator*() const noexcept { return member(*at_); }
        iterator& operator++() noexcept {
            ++at_;
            skip_free();
            return *this;
        }
        iterator operator++(int) noexcept {
            iterator before = *this;
            ++*this;
            return before;
        }
        friend bool operator==(const iterator& a, const iterator& b) noexcept {
            return a.at_ == b.at_;
        }

    private:
        friend member_list;
        iterator(const detail::member_row* at, const detail::member_row* end) noexcept
            : at_(at), end_(end) {
            skip_free();
        }
        void skip_free() noexcept {
            while (at_ != end_ && at_->announcement == nullptr) ++at_;
        }

        const detail::member_row* at_ = nullptr;
        const detail::member_row* end_ = nullptr;
    };

    [[nodiscard]] iterator begin() const noexcept {
        return {rows_.data(), rows_.data() + rows_.size()};
    }
    [[nodiscard]] iterator end() const noexcept {
        return {rows_.data() + rows_.size(), rows_.data() + rows_.size()};
    }

protected:
    using row_id = std::uint32_t;

    member_list() = default;
    member_list(member_list&&) = default;
    member_list& operator=(member_list&&) = default;
    ~member_list() = default;

    [[nodiscard]] std::optional<row_id> find_row(std::string_view name) const {
        if (!index_.is_built()) return std::nullopt;
        const auto found = index_.find(hash_of(index_.key(), name), [&](std::uint64_t row) {
            return rows_[static_cast<row_id>(row)].name() == name;
        });
        if (!found.has_value()) return std::nullopt;
        return static_cast<row_id>(*found);
    }

    std::vector<detail::member_row> rows_;
    std::vector<row_id> up_;  // but for this node
    std::vector<row_id> dead_;
    std::vector<row_id> left_;
    std::array<std::size_t, 4> counts_{};
    coterie::detail::row_index index_;
};

namespace detail {

/// The list of members, for the protocol that changes it. This node has row 0.
class member_rows final : public member_list {
public:
    using member_list::row_id;

    [[nodiscard]] const member_row& operator[](row_id id) const { return rows_[id]; }
    [[nodiscard]] member_row& operator[](row_id id) { return rows_[id]; }
    /// Has the memory of some rows fetched.
    void prefetch(std::span<const row_id> ids) const noexcept {
        for (const row_id id : ids) coterie::detail::prefetch(&rows_[id]);
    }
    /// The same for what they have said of themselves. It waits for the rows.
    void prefetch_news(std::span<const row_id> ids) const noexcept {
        for (const row_id id : ids) coterie::detail::prefetch(rows_[id].announcement.get());
    }
    [[nodiscard]] std::optional<row_id> id_of(std::string_view name) const {
        return find_row(name);
    }
    /// One more than the largest id.
    [[nodiscard]] std::size_t bound() const noexcept { return rows_.size(); }

    /// Adds a member that is alive. Requires: there is none of that name.
    row_id add(const swim_news& news, steady_time now) {
        row_id id = 0;
        if (free_.empty()) {
            id = static_cast<row_id>(rows_.size());
            reserve_one(rows_);
            rows_.emplace_back();
        } else {
            id = free_.back();
            free_.pop_back();
        }
        member_row& row = rows_[id] = {};
        announce(id, news);
        row.since = now;
        ++counts_[0];
        if (id != 0) enlist(up_, id);
        if (!index_.is_built() || !index_.has_room(1)) {
            rebuild_index();
        } else {
            insert_into_index(id);
        }
        return id;
    }

    /// Forgets a member. Requires: it is down.
    void remove(row_id id) {
        member_row& row = rows_[id];
        COTERIE_ASSERT(id != 0 && !is_up(row.state));
        index_.erase(hash_of(index_.key(), row.name()), id);
        drop_out(list_of(row.state), row.place);
        --counts_[static_cast<std::size_t>(row.state)];
        row.announcement.reset();
        reserve_one(free_);
        free_.push_back(id);
    }

    /// Takes over what a member says of itself: its name, and its profile with the incarnation of that.
    void announce(row_id id, const swim_news& news) {
        member_row& row = rows_[id];
        encoded_.clear();
        writer w(encoded_);
        swim_news{.is = swim_news::kind::profile,
                  .name = news.name,
                  .incarnation = news.profile_incarnation,
                  .profile_incarnation = news.profile_incarnation,
                  .profile = news.profile}
            .encode(w);
        if (encoded_.size() != row.size) {
            // The name may be a view of the old one, which was read by now.
            row.announcement = std::make_unique<std::byte[]>(encoded_.size());
            row.size = static_cast<std::uint16_t>(encoded_.size());
        }
        std::ranges::copy(encoded_, row.announcement.get());
        row.profile_size = static_cast<std::uint16_t>(news.profile.size());
        row.profile_incarnation = news.profile_incarnation;
    }

    void set_state(row_id id, member_state s, steady_time now) {
        member_row& row = rows_[id];
        if (row.state == s) return;
        --counts_[static_cast<std::size_t>(row.state)];
        ++counts_[static_cast<std::size_t>(s)];
        std::vector<row_id>& before = list_of(std::exchange(row.state, s));
        row.since = now;
        if (id == 0 || &before == &list_of(s)) return;
        if (&before == &up_) {
            drop_out_of_round(row.place);
        } else {
            drop_out(before, row.place);
        }
        enlist(list_of(s), id);
    }

    /// Others by what they are, in no special order.
    [[nodiscard]] std::span<const row_id> up() const noexcept { return up_; }
    [[nodiscard]] std::span<const row_id> dead() const noexcept { return dead_; }
    [[nodiscard]] std::span<const row_id> left() const noexcept { return left_; }

    /// The next one of a round in which each that is up comes once, in random order. Who joins during a round comes somewhere
    /// in what is left of it. Requires: somebody else is up. Complexity: constant.
    template <class Random>
    row_id next_in_round(Random& random) {
        if (probed_ >= up_.size()) probed_ = 0;
        const std::size_t chosen =
            probed_ + coterie::detail::index_below(random, up_.size() - probed_);
        swap_places(probed_, chosen);
        return up_[probed_++];
    }

private:
    [[nodiscard]] std::vector<row_id>& list_of(member_state s) noexcept {
        return is_up(s) ? up_ : s == member_state::dead ? dead_ : left_;
    }
    void enlist(std::vector<row_id>& in, row_id id) {
        reserve_one(in);
        rows_[id].place = static_cast<std::uint32_t>(in.size());
        in.push_back(id);
    }
    void drop_out(std::vector<row_id>& of, std::size_t place) {
        of[place] = of.back();
        rows_[of[place]].place = static_cast<std::uint32_t>(place);
        of.pop_back();
    }
    /// Those that were probed in this round stay before all others.
    void drop_out_of_round(std::size_t place) {
        if (place < probed_) {
            --probed_;
            swap_places(place, probed_);
            place = probed_;
        }
        drop_out(up_, place);
    }
    void swap_places(std::size_t a, std::size_t b) {
        std::swap(up_[a], up_[b]);
        rows_[up_[a]].place = static_cast<std::uint32_t>(a);
        rows_[up_[b]].place = static_cast<std::uint32_t>(b);
    }

    void rebuild_index() {
        index_.reset(std::max<std::size_t>(8, size() * 7 / 8));
        for (row_id id = 0; id < rows_.size(); ++id) {
            if (rows_[id].announcement != nullptr) insert_into_index(id);
        }
    }
    void insert_into_index(row_id id) {
        (void)index_.insert(hash_of(index_.key(), rows_[id].name()), id,
                            [](std::uint64_t) { return false; });
    }

    std::vector<row_id> free_;
    std::vector<std::byte> encoded_;
    std::size_t probed_ = 0;  // of `up_`, in this round
};

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
