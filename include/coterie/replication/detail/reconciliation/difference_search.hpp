// SPDX-License-Identifier: BSL-1.0
#pragma once

// The side of a reconciliation that asks: its open questions, and what an answer tells. It reads the tree anew for each
// question and answer, so the tree may change in between.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/detail/reconciliation/range_view.hpp>
#include <coterie/replication/fingerprint.hpp>
#include <coterie/replication/fingerprint_tree.hpp>
#include <coterie/replication/item_position.hpp>
#include <coterie/replication/reconcile_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// Finds the items that only one of two sets has.
///
/// Two items may have the same short hash. Then the search overlooks a difference, but it never names an item that both
/// have. The sum of the whole hashes shows this, and the search asks for whole hashes of that cell.
template <std::size_t IdSize>
class difference_search {
public:
    using tree = fingerprint_tree<IdSize>;
    using item = reconciled_item<IdSize>;

    /// What was found and is not told yet.
    struct differences {
        std::vector<item> here;   // missing here
        std::vector<item> there;  // missing there
    };
    enum class next : std::uint8_t {
        question,  ///< the records are to be sent
        more,      ///< ask again: there was too much to tell
        nothing,   ///< all is found
    };

    /// Requires: first <= last.
    difference_search(std::uint64_t first, std::uint64_t last) : first_(first), last_(last) {
        waiting_.push_back({.what = task_kind::begin});
    }

    /// Writes the next question, of about `max_bytes`. Up to `max_told` items that the other one lacks are found without one.
    [[nodiscard]] next ask(const tree& items, std::size_t max_bytes, std::size_t max_told,
                           std::vector<std::byte>& records, differences& found);
    /// Takes an answer to the last question. Returns: whether it is one; else nothing has changed.
    [[nodiscard]] bool take(const tree& items, const reconcile_message& answer, differences& found);

    [[nodiscard]] std::uint64_t first() const noexcept { return first_; }
    [[nodiscard]] std::uint64_t last() const noexcept { return last_; }
    /// The memory that it takes for what it still has to ask.
    [[nodiscard]] std::size_t waiting() const noexcept { return waiting_.size(); }

private:
    enum class task_kind : std::uint8_t {
        begin,    // compare the whole range
        compare,  // something differs in this cell
        tell,     // the other one has nothing in this cell
        fetch,    // it has items that are not here
        exact,    // two items have the same short hash, or the other set has changed
        all,      // the other set changes too fast to ask for one item after the other
    };
    struct task {
        task_kind what = task_kind::compare;
        unsigned width = 8;  // of the hashes that are compared or were compared before
        position_cell cell{};
        std::uint64_t rest = 0;  // to fetch: the sum of what is to come
        // To fetch: their hashes. Exact: those that were fetched.
        std::vector<std::uint64_t> wanted{};
    };
    using view = range_view<IdSize>;

    static constexpr std::size_t item_size = sizeof(std::uint64_t) + IdSize;

    [[nodiscard]] bool tell(const view& here, const position_cell& cell, std::size_t max_told,
                            differences& found);
    void write(writer& w, const view& here, const task& t) const;
    void write_begin(writer& w, const view& here) const;
    template <class F>
    [[nodiscard]] bool for_each_answer(const reconcile_message& answer, F&& f) const;
    void compare_sums(const view& here, const task& t, const reconcile_record& theirs);
    void compare_hashes(const view& here, const task& t, const reconcile_record& theirs,
                        differences& found);
    void take_items(const view& here, const task& t, const reconcile_record& theirs,
                    differences& found);

    std::uint64_t first_;
    std::uint64_t last_;
    std::vector<task> waiting_;  // the next one is last; their cells are in order
    std::vector<task> asked_;
    std::vector<task> new_;                                             // during take()
    std::vector<item_position> ours_;                                   // during compare_hashes()
    std::size_t window_ = std::numeric_limits<std::size_t>::max() / 4;  // records of a question
};

// --- details ---------------------------------------------------------------------------------------

template <std::size_t IdSize>
auto difference_search<IdSize>::ask(const tree& items, std::size_t max_bytes, std::size_t max_told,
                                    std::vector<std::byte>& records, differences& found) -> next {
    const view here(items, first_, last_);
    asked_.clear();
    records.clear();
    writer w(records);
    while (!waiting_.empty() && asked_.size() < window_ && records.size() < max_bytes) {
        task t = std::move(waiting_.back());
        waiting_.pop_back();
        if (t.what != task_kind::tell) {
            write(w, here, t);
            asked_.push_back(std::move(t));
        } else if (!tell(here, t.cell, max_told, found)) {
            break;
        }
    }
    if (!asked_.empty()) return next::question;
    return waiting_.empty() ? next::nothing : next::more;
}

/// Names the items of a cell, of which the other one has none. Returns: whether there is room for more.
template <std::size_t IdSize>
bool difference_search<IdSize>::tell(const view& here, const position_cell& cell,
                                     std::size_t max_told, differences& found) {
    const std::uint64_t count = here.of(cell).count;
    if (count > max_told) {
        const position_cell half{cell.first, cell.depth + 1};
        waiting_.push_back({.what = task_kind::tell, .cell = half.after(1)});
        waiting_.push_back({.what = task_kind::tell, .cell = half});
        return true;
    }
    if (count > max_told - std::min(found.there.size(), max_told)) {
        waiting_.push_back({.what = task_kind::tell, .cell = cell});
        return false;
    }
    here.for_each_item(cell, [&](const item_position&, const item& x) {
        found.there.push_back(x);
        return true;
    });
    return true;
}

template <std::size_t IdSize>
void difference_search<IdSize>::write(writer& w, const view& here, const task& t) const {
    if (t.what == task_kind::begin) return write_begin(w, here);
    if (t.what == task_kind::compare) {
        const unsigned halvings = std::min(
            {halvings_of(here.of(t.cell).count), 6U, position_cell::max_depth - t.cell.depth});
        return here.write_sums(w, {t.cell.first, t.cell.depth + halvings},
                               std::uint64_t{1} << halvings);
    }
    if (t.what == task_kind::exact)
        return reconcile_record{.kind = record_kind::exact, .cell = t.cell}.write_head(w);
    if (t.what == task_kind::all) {  // as if nothing were here
        reconcile_record{.kind = record_kind::sums, .cell = t.cell, .count = 1}.write_head(w);
        return w.fixed(std::uint64_t{0});
    }
    reconcile_record{
        .kind = record_kind::wanted, .width = t.width, .cell = t.cell, .count = t.wanted.size()}
        .write_head(w);
    for (const std::uint64_t hash : t.wanted) write_hash(w, hash, t.width);
}

/// Compares up to 32 parts at once: their sums still fit any datagram, and tell how much differs.
template <std::size_t IdSize>
void difference_search<IdSize>::write_begin(writer& w, const view& here) const {
    const std::uint64_t most = std::uint64_t{1} << std::min(halvings_of(here.total().count), 5U);
    auto depth = static_cast<unsigned>(std::countl_zero(first_ ^ last_));
    std::uint64_t count = 1;
    for (; depth < 64; ++depth) {
        const std::uint64_t halved = (last_ >> (63 - depth)) - (first_ >> (63 - depth)) + 1;
        if (halved > most) break;
        count = halved;
    }
    here.write_sums(w, position_cell::of({first_, 0}, depth), count);
}

/// Calls `f(task, record)` for each record of an answer and what was asked. Returns: whether it answers the last question.
template <std::size_t IdSize>
template <class F>
bool difference_search<IdSize>::for_each_answer(const reconcile_message& answer, F&& f) const {
    if (answer.done == 0 || answer.done > asked_.size()) return false;
    std::size_t i = 0;
    return for_each_record(answer.records, item_size, [&](const reconcile_record& x) {
        while (i < answer.done && asked_[i].cell.last() < x.cell.first) ++i;
        const bool was_asked = i < answer.done && x.cell.first >= asked_[i].cell.first &&
                               x.last() <= asked_[i].cell.last();
        if (was_asked) f(asked_[i], x);
        return was_asked;
    });
}

template <std::size_t IdSize>
bool difference_search<IdSize>::take(const tree& items, const reconcile_message& answer,
                                     differences& found) {
    if (!for_each_answer(answer, [](const task&, const reconcile_record&) {})) return false;
    const view here(items, first_, last_);
    (void)for_each_answer(answer, [&](const task& t, const reconcile_record& x) {
        if (x.kind == record_kind::sums) compare_sums(here, t, x);
        if (x.kind == record_kind::hashes) compare_hashes(here, t, x, found);
        if (x.kind == record_kind::items) take_items(here, t, x, found);
    });
    // What did not fit into the answer comes after what is new.
    const auto done = static_cast<std::size_t>(answer.done);
    window_ = done < asked_.size() ? done + 1 : std::max(window_, 2 * done);
    for (std::size_t i = asked_.size(); i > done; --i) waiting_.push_back(std::move(asked_[i - 1]));
    for (std::size_t i = new_.size(); i > 0; --i) waiting_.push_back(std::move(new_[i - 1]));
    asked_.clear();
    new_.clear();
    return true;
}

template <std::size_t IdSize>
void difference_search<IdSize>::compare_sums(const view& here, const task& t,
                                             const reconcile_record& theirs) {
    if (theirs.cell.depth <= t.cell.depth) return;  // that would go on for ever
    std::uint64_t i = 0;
    here.for_each_cell(
        theirs.cell, theirs.count, [&](const position_cell& cell, const fingerprint& ours) {
            const std::uint64_t sum = theirs.value(i++);
            if (sum == ours.sum) return;
            new_.push_back({.what = sum == 0 ? task_kind::tell : task_kind::compare, .cell = cell});
        });
}

template <std::size_t IdSize>
void difference_search<IdSize>::compare_hashes(const view& here, const task& t,
                                               const reconcile_record& theirs, differences& found) {
    const bool is_exact = t.what == task_kind::exact;
    if (const std::uint64_t count = here.of(theirs.cell).count;
        theirs.count == 0 || count > reconcile_record::max_hashes) {
        if (count == 0 || (is_exact && theirs.count == 0)) return;  // one of the sets has changed
        const bool is_all = theirs.count == 0;
        return new_.push_back(
            {.what = is_all ? task_kind::tell : task_kind::compare, .cell = theirs.cell});
    }
    ours_.clear();
    std::uint64_t rest = theirs.sum;
    here.for_each_item(theirs.cell, [&](const item_position& p, const item&) {
        ours_.push_back(p);
        rest -= p.hash;
        return true;
    });
    const auto is_ours = [&](std::uint64_t hash, unsigned width) {
        return std::ranges::any_of(ours_, [&](const item_position& p) {
            return last_bytes(p.hash, width) == last_bytes(hash, width);
        });
    };
    const auto is_theirs = [&](std::uint64_t hash, unsigned width) {
        for (std::uint64_t i = 0; i < theirs.count; ++i)
            if (last_bytes(theirs.value(i), width) == last_bytes(hash, width)) return true;
        return false;
    };
    // Most is the same at the beginning and at the end.
    const std::size_t ours = ours_.size(), all = static_cast<std::size_t>(theirs.count);
    const auto is_same = [&](std::size_t i, std::size_t j) {
        return last_bytes(ours_[i].hash, theirs.width) == theirs.value(j);
    };
    std::size_t begin = 0, end = 0;
    while (begin < std::min(ours, all) && is_same(begin, begin)) ++begin;
    while (begin + end < std::min(ours, all) && is_same(ours - end - 1, all - end - 1)) ++end;

    // With whole hashes only that is new of ours which has the short hash of something else.
    for (std::size_t i = begin; i < ours - end; ++i) {
        const item_position& p = ours_[i];
        if (is_theirs(p.hash, theirs.width)) continue;
        rest += p.hash;
        if (is_exact && !is_theirs(p.hash, t.width)) continue;
        here.for_each_item({p, position_cell::max_depth}, [&](const item_position&, const item& x) {
            found.there.push_back(x);
            return true;
        });
    }
    task fetch{.what = task_kind::fetch, .width = theirs.width, .cell = theirs.cell};
    for (std::size_t i = begin; i < all - end; ++i) {
        const std::uint64_t hash = theirs.value(i);
        if (is_ours(hash, theirs.width)) continue;
        if (is_exact && std::ranges::count(t.wanted, last_bytes(hash, t.width)) > 0)
            rest -= hash;  // it is named already
        else
            fetch.wanted.push_back(hash);
    }
    fetch.rest = rest;
    if (!fetch.wanted.empty())
        new_.push_back(std::move(fetch));
    else if (theirs.width < 8 && rest != 0)
        new_.push_back({.what = task_kind::exact, .width = theirs.width, .cell = theirs.cell});
}

template <std::size_t IdSize>
void difference_search<IdSize>::take_items(const view& here, const task& t,
                                           const reconcile_record& theirs, differences& found) {
    std::uint64_t rest = t.rest;
    for (std::size_t i = 0; i < theirs.count; ++i) {
        const std::byte* const at = theirs.values.data() + i * item_size;
        item x{.token = coterie::detail::load<std::uint64_t, std::endian::little>(at), .id = {}};
        std::copy_n(at + sizeof(x.token), IdSize, x.id.begin());
        const item_position p = here.items().position_of(x);
        rest -= p.hash;
        const bool is_in_cell = p >= theirs.cell.first && p <= theirs.cell.last() &&
                                x.token >= first_ && x.token <= last_;
        if (is_in_cell && !here.has(p)) found.here.push_back(x);
    }
    if (t.what != task_kind::fetch || rest == 0) return;
    if (t.width < 8)
        new_.push_back(
            {.what = task_kind::exact, .width = t.width, .cell = theirs.cell, .wanted = t.wanted});
    else
        new_.push_back({.what = task_kind::all, .cell = theirs.cell});
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
