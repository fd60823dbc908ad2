// SPDX-License-Identifier: BSL-1.0
#pragma once

// Consecutive entries of a replicated log: the log of a node, the entries in a message, the entries in a record.
//
// The commands lie side by side, so that a run is copied as one block. Rare facts are kept apart as marks: where a term
// begins, where an entry has no command, and where the members change.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// What an entry of the log holds.
enum class entry_kind : std::uint8_t {
    command,  ///< a command of the application
    nothing,  ///< nothing: the first entry of a leader
    members,  ///< a configuration: the members change
};

/// The largest index and the largest term. Counting does not get there.
inline constexpr std::uint64_t max_index = std::uint64_t{1} << 62;

/// A mark for an entry that has no command, or that begins a term.
struct entry_mark {
    std::uint64_t index = 0;
    std::uint64_t term = 0;
    entry_kind kind = entry_kind::command;
    configuration members{};

    friend bool operator==(const entry_mark&, const entry_mark&) = default;
};

/// Entries of a log with consecutive indexes. A regular type.
///
/// Thread safety: none.
template <class Command>
class entry_run {
public:
    /// Returns the index of the first entry. For an empty run, the index of the next one.
    [[nodiscard]] std::uint64_t first() const noexcept { return first_; }
    /// Returns the index after the last entry.
    [[nodiscard]] std::uint64_t next() const noexcept { return first_ + commands_.size(); }
    [[nodiscard]] std::size_t size() const noexcept { return commands_.size(); }
    [[nodiscard]] bool empty() const noexcept { return commands_.empty(); }

    /// Returns the term of an entry. Requires: first() <= index < next(). Complexity: constant for the last term,
    /// logarithmic in the marks for others.
    [[nodiscard]] std::uint64_t term_at(std::uint64_t index) const noexcept {
        const std::size_t after = marks_until(index);
        return after == 0 ? term_ : marks_[after - 1].term;
    }
    /// Returns what an entry holds. Requires and complexity: as for term_at.
    [[nodiscard]] entry_kind kind_at(std::uint64_t index) const noexcept {
        const std::size_t after = marks_until(index);
        const bool is_marked = after > 0 && marks_[after - 1].index == index;
        return is_marked ? marks_[after - 1].kind : entry_kind::command;
    }
    /// Returns the command of an entry. Requires: kind_at(index) == entry_kind::command.
    [[nodiscard]] const Command& command_at(std::uint64_t index) const noexcept {
        return commands_[static_cast<std::size_t>(index - first_)];
    }
    /// Returns one slot for each entry. Entries without a command have a default value there.
    [[nodiscard]] std::span<const Command> commands() const noexcept { return commands_; }
    /// Returns the first entry of a later term than this one, or next(). Complexity: logarithmic in the marks.
    [[nodiscard]] std::uint64_t first_after(std::uint64_t term) const noexcept {
        if (!empty() && term_ > term) return first_;
        const auto later =
            std::upper_bound(marks_.begin(), marks_.end(), term,
                             [](std::uint64_t t, const entry_mark& m) { return t < m.term; });
        return later == marks_.end() ? next() : later->index;
    }
    /// Returns the marks in order: entries without a command, and entries that begin a term.
    [[nodiscard]] const std::vector<entry_mark>& marks() const noexcept { return marks_; }

    /// Returns the number of marks at or before an index.
    [[nodiscard]] std::size_t marks_until(std::uint64_t index) const noexcept {
        if (marks_.empty() || marks_.back().index <= index) return marks_.size();
        const auto after =
            std::upper_bound(marks_.begin(), marks_.end(), index,
                             [](std::uint64_t i, const entry_mark& m) { return i < m.index; });
        return static_cast<std::size_t>(after - marks_.begin());
    }
    /// Returns the bytes of memory that the run holds.
    [[nodiscard]] std::size_t memory() const noexcept {
        return commands_.capacity() * sizeof(Command) + marks_.capacity() * sizeof(entry_mark);
    }

    /// Empties the run. The next entry gets this index.
    void begin_at(std::uint64_t first) noexcept {
        first_ = first;
        commands_.clear();
        marks_.clear();
    }
    /// Adds a command. Requires: `term` is not below that of the last entry.
    void push(std::uint64_t term, Command command) {
        if (empty()) term_ = term;
        if (term != last_term()) begin_term(term);
        commands_.push_back(std::move(command));
    }
    /// Adds commands of one term. Requires: there is at least one; `term` as for push.
    void push_all(std::uint64_t term, std::span<const Command> commands) {
        if (empty()) term_ = term;
        if (term != last_term()) begin_term(term);
        add_commands(commands);
    }
    /// Adds an entry without a command. Requires: as for push.
    void push_nothing(std::uint64_t term) {
        push_mark({.index = next(), .term = term, .kind = entry_kind::nothing});
    }
    /// Adds a configuration. Requires: as for push.
    void push_members(std::uint64_t term, configuration members) {
        entry_mark m{.index = next(), .term = term, .kind = entry_kind::members};
        m.members = std::move(members);
        push_mark(m);
    }
    /// Adds the entries from `begin` to before `end` of another run.
    /// Requires: it has them; `begin` is next(), or this run is empty.
    void append(const entry_run& from, std::uint64_t begin, std::uint64_t end);
    /// Removes all entries from this index on.
    void truncate(std::uint64_t next) noexcept;
    /// Removes all entries before this index. Requires: index <= next(). Complexity: linear in what stays.
    void drop_before(std::uint64_t index);

    friend bool operator==(const entry_run&, const entry_run&) = default;

private:
    friend codec<entry_run>;

    void append_marks(const entry_run& from, std::uint64_t begin, std::uint64_t end);
    void begin_term(std::uint64_t term) { marks_.push_back({.index = next(), .term = term}); }
    void add_commands(std::span<const Command> commands) {
        commands_.insert(commands_.end(), commands.data(), commands.data() + commands.size());
    }

    [[nodiscard]] std::uint64_t last_term() const noexcept {
        return marks_.empty() ? term_ : marks_.back().term;
    }
    void push_mark(const entry_mark& m) {
        if (empty()) term_ = m.term;
        marks_.push_back(m);
        commands_.emplace_back();
    }

    std::uint64_t first_ = 1;
    std::uint64_t term_ = 0;  // of the entries before the first mark
    std::vector<Command> commands_;
    std::vector<entry_mark> marks_;
};

// --- details ---------------------------------------------------------------------------------------

template <class Command>
void entry_run<Command>::append(const entry_run& from, std::uint64_t begin, std::uint64_t end) {
    if (begin == end) return;
    if (empty()) first_ = begin;
    COTERIE_ASSERT(begin == next() && begin >= from.first_ && end <= from.next());
    if (!from.marks_.empty() && from.marks_.back().index >= begin)
        append_marks(from, begin, end);
    else if (empty())
        term_ = from.last_term();
    else if (from.last_term() != last_term())
        begin_term(from.last_term());
    add_commands(
        {from.commands_.data() + (begin - from.first_), static_cast<std::size_t>(end - begin)});
}

template <class Command>
void entry_run<Command>::append_marks(const entry_run& from, std::uint64_t begin,
                                      std::uint64_t end) {
    if (empty()) term_ = from.term_at(begin);
    std::size_t next = from.marks_until(begin - 1);
    if (from.marks_[next].index != begin && from.term_at(begin) != last_term())
        marks_.push_back({.index = begin, .term = from.term_at(begin)});
    // A command that begins a term there may not begin one here.
    const entry_mark& at_begin = from.marks_[next];
    if (at_begin.index == begin && at_begin.kind == entry_kind::command &&
        at_begin.term == last_term())
        ++next;
    for (; next < from.marks_.size() && from.marks_[next].index < end; ++next)
        marks_.push_back(from.marks_[next]);
}

template <class Command>
void entry_run<Command>::truncate(std::uint64_t next) noexcept {
    if (next >= this->next()) return;
    const std::size_t keep = next > first_ ? static_cast<std::size_t>(next - first_) : 0;
    commands_.erase(commands_.begin() + static_cast<std::ptrdiff_t>(keep), commands_.end());
    while (!marks_.empty() && marks_.back().index >= next) marks_.pop_back();
}

template <class Command>
void entry_run<Command>::drop_before(std::uint64_t index) {
    if (index <= first_) return;
    COTERIE_ASSERT(index <= next());
    // The first entry needs no mark to begin its term.
    std::size_t gone = marks_until(index);
    if (gone > 0) term_ = marks_[gone - 1].term;
    if (gone > 0 && marks_[gone - 1].index == index && marks_[gone - 1].kind != entry_kind::command)
        --gone;
    marks_.erase(marks_.begin(), marks_.begin() + static_cast<std::ptrdiff_t>(gone));
    commands_.erase(commands_.begin(),
                    commands_.begin() + static_cast<std::ptrdiff_t>(index - first_));
    first_ = index;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus

/// The first index, the term, the marks, then the commands.
template <coterie::encodable Command>
struct coterie::codec<coterie::consensus::entry_run<Command>> {
    using run = coterie::consensus::entry_run<Command>;
    using kind = coterie::consensus::entry_kind;

    static void encode(writer& w, const run& x) {
        w.varint(x.size());
        if (x.empty()) return;
        w.varint(x.first_);
        w.varint(x.term_);
        encode_marks(w, x);
        encode_commands(w, x);
    }

    [[nodiscard]] static expected<run, decode_error> decode(reader& r) {
        run x;
        decode_into(r, x);
        return r.result(std::move(x));
    }

    /// Reads into a run that is used again: it keeps its memory.
    static void decode_into(reader& r, run& x) {
        x.begin_at(1);
        decode_commands(r, x, decode_head(r, x));
    }

private:
    // The codec of a record reads the marks alone, if the commands are of a later version.
    template <class>
    friend struct coterie::codec;

    static void decode_commands(reader& r, run& x, std::size_t size) {
        if (x.commands_.capacity() < size) x.commands_.reserve(r.reservable(size, sizeof(Command)));
        auto mark = x.marks_.cbegin();
        for (std::size_t i = 0; i < size; ++i) {
            if (mark != x.marks_.cend() && mark->index == x.first_ + i) {
                if ((mark++)->kind != kind::command) {
                    x.commands_.emplace_back();
                    continue;
                }
            }
            const std::size_t begin = r.offset();
            auto c = codec<Command>::decode(r);
            // A codec may return an error that the reader does not know of. The run must not pass as an empty one.
            if (!c.has_value()) (void)r.fail(c.error().code);
            if (!c.has_value() || (r.offset() == begin && !detail::decode_no_bytes(r)))
                return x.begin_at(1);
            x.commands_.push_back(*std::move(c));
        }
    }

    static void encode_marks(writer& w, const run& x) {
        w.varint(x.marks_.size());
        std::uint64_t at = x.first_;
        std::uint64_t term = x.term_;
        for (const auto& m : x.marks_) {
            w.varint(m.index - at);
            w.varint(m.term - term);
            w.fixed(static_cast<std::uint8_t>(m.kind));
            if (m.kind == kind::members)
                codec<coterie::consensus::configuration>::encode(w, m.members);
            at = m.index;
            term = m.term;
        }
    }
    static void encode_commands(writer& w, const run& x) {
        std::size_t mark = 0;
        for (std::size_t i = 0; i < x.commands_.size(); ++i) {
            const bool is_marked = mark < x.marks_.size() && x.marks_[mark].index == x.first_ + i;
            if (!is_marked || x.marks_[mark++].kind == kind::command)
                detail::encode_element<Command>(w, x.commands_[i]);
        }
    }
    // Reads all but the commands. Requires: the run is empty.
    // Returns: the number of entries; 0 after an error.
    static std::size_t decode_head(reader& r, run& x) {
        const std::size_t size = r.count(1);
        if (size == 0) return 0;
        x.first_ = r.varint();
        x.term_ = r.varint();
        constexpr std::uint64_t most = coterie::consensus::max_index;
        if (x.first_ == 0 || x.first_ > most - size || x.term_ == 0 || x.term_ > most)
            (void)r.fail(decode_errc::out_of_range);
        const std::size_t marks = r.count(3);
        if (marks > 0) decode_marks(r, x, size, marks);
        return r.ok() ? size : 0;
    }
    // Each in order, within the run, and needed.
    static void decode_marks(reader& r, run& x, std::size_t size, std::size_t count) {
        x.marks_.reserve(r.reservable(count, sizeof(x.marks_[0])));
        std::uint64_t at = x.first_;
        std::uint64_t term = x.term_;
        for (std::size_t i = 0; i < count && r.ok(); ++i) {
            const std::uint64_t gap = r.varint();
            const std::uint64_t terms = r.varint();
            const auto what = r.fixed<std::uint8_t>();
            const bool is_in_order =
                gap < size && at + gap < x.first_ + size && (gap > 0 || i == 0);
            const bool is_needed = what > 0 || terms > 0;
            if (!is_in_order || !is_needed || what > 2 ||
                terms > coterie::consensus::max_index - term || (i == 0 && gap == 0 && terms > 0))
                return void(r.fail(decode_errc::invalid_value));
            x.marks_.push_back({.index = at += gap, .term = term += terms, .kind = kind(what)});
            if (x.marks_.back().kind == kind::members) {
                auto members = r.read<coterie::consensus::configuration>();
                if (!members.has_value()) return;
                x.marks_.back().members = *std::move(members);
            }
        }
    }
};
