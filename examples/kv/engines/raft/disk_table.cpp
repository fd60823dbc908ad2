// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/raft/disk_table.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/detail/bits.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/raft/key_table.hpp"
#include "kv/engines/raft/keys_digest.hpp"
#include "kv/engines/raft/scan_order.hpp"

namespace kv {

namespace {

// The key of a row is one of these, a number that sorts as its bytes do, and a text.
constexpr char deadline_row = 'd';  // The number is the deadline, and the text is its key.
constexpr char garbage_row = 'g';   // The number is that of a set whose members are to be deleted.
constexpr char key_row = 'k';       // The number is the position of the key in a scan.
constexpr char member_row = 'm';    // The number is that of the set.
constexpr std::string_view totals_row = "t";
constexpr std::uint64_t table_version = 1;
constexpr std::size_t number_bytes = 8;
constexpr std::size_t row_prefix = 1 + number_bytes;

std::string bytes_of_number(std::uint64_t n) {
    std::string bytes(number_bytes, '\0');
    coterie::detail::store<std::endian::big>(n, std::as_writable_bytes(std::span(bytes)).data());
    return bytes;
}

/// Returns the number at a place of a row, or 0 beyond its end.
std::uint64_t number_at(std::string_view bytes, std::size_t place) {
    if (bytes.size() < (place + 1) * number_bytes) return 0;
    return coterie::detail::load<std::uint64_t, std::endian::big>(
        std::as_bytes(std::span(bytes)).subspan(place * number_bytes).data());
}

std::string row_name(char kind, std::uint64_t number, std::string_view text = {}) {
    return (kind + bytes_of_number(number)).append(text);
}
std::uint64_t number_of_row(std::string_view name) { return number_at(name.substr(1), 0); }

// One step of a digest reads so many bytes. Each row and each set counts for some more, since finding it takes time too.
constexpr std::size_t digest_step_bytes = std::size_t{64} << 10;
constexpr std::size_t digest_row_bytes = 32;
constexpr std::size_t digest_set_bytes = 512;

/// From now on the members of a set are scanned whatever becomes of its key.
void open_set(digest_scan& scan, std::uint64_t set, std::uint64_t salt) {
    if (set != 0 && set <= scan.last_set)
        scan.open_sets.emplace(set, digest_scan::open_set{salt, row_name(member_row, set)});
}

}  // namespace

// --- rows ---

bool disk_table::is_newer() const {
    return number_at(rows_->get(totals_row).value_or(""), 0) > table_version;
}

// The rows of members are not known before the row of their set is read.
void disk_table::prefetch(const operation& o) const {
    for (const std::string& key : o.keys)
        rows_->prefetch(row_name(key_row, scan_position(key), key));
}

void disk_table::reload() {
    const std::string totals = rows_->get(totals_row).value_or("");
    time_ = static_cast<std::int64_t>(number_at(totals, 1));
    size_ = number_at(totals, 2);
    last_set_ = number_at(totals, 3);
    first_deadline_ = 0;
    scan_.reset();
}

disk_table::record disk_table::parse(std::string_view row) {
    record r{.value = {static_cast<std::int64_t>(number_at(row, 0)), 0, {}},
             .set = number_at(row, 1)};
    if (r.set != 0)
        r.value.members = static_cast<std::size_t>(number_at(row, 2));
    else
        r.value.text = row.substr(std::min(row.size(), 2 * number_bytes));
    return r;
}

std::optional<disk_table::record> disk_table::read(std::string_view key) const {
    std::optional<std::string> row = rows_->get(row_name(key_row, scan_position(key), key));
    if (!row.has_value()) return std::nullopt;
    row_ = *std::move(row);
    return parse(row_);
}

// All changes of a key come here, so that its deadline and its members follow.
void disk_table::replace(std::string_view key, const std::optional<record>& before,
                         const std::optional<record>& after) {
    const record old = before.value_or(record());
    const record next = after.value_or(record());
    const auto deadline = [](const record& r) {
        return static_cast<std::uint64_t>(r.value.deadline);
    };
    if (deadline(old) != deadline(next)) {
        if (deadline(old) != 0) rows_->erase(row_name(deadline_row, deadline(old), key));
        if (deadline(next) != 0) {
            rows_->put(row_name(deadline_row, deadline(next), key), {});
            first_deadline_ = std::min(first_deadline_, next.value.deadline);
        }
    }
    if (old.set != 0 && old.set != next.set) rows_->put(row_name(garbage_row, old.set), {});
    const std::string name = row_name(key_row, scan_position(key), key);
    correct_for_key(name, before, after);
    if (after.has_value()) {
        std::string row = bytes_of_number(deadline(next)) + bytes_of_number(next.set);
        rows_->put(name, next.set != 0 ? row += bytes_of_number(next.value.members)
                                       : row += next.value.text);
        if (!before.has_value()) ++size_;
    } else if (before.has_value()) {
        rows_->erase(name);
        --size_;
    }
    ++writes_;
}

// --- reads ---

std::optional<key_value> disk_table::find(std::string_view key) const {
    const std::optional<record> found = read(key);
    if (!found.has_value() || !is_live(*found)) return std::nullopt;
    return found->value;
}

bool disk_table::has_ended(std::string_view key, std::int64_t now) const {
    if (first_deadline_ > now) return false;
    const std::optional<key_value> found = find(key);
    return found.has_value() && found->deadline != 0 && found->deadline <= now;
}

key_page disk_table::scan(std::uint64_t cursor, std::size_t count) const {
    key_page page;
    std::size_t visited = 0;
    std::size_t bytes = 0;
    rows_->scan(row_name(key_row, cursor), [&](std::string_view name, std::string_view row) {
        if (name.front() != key_row) return false;
        const std::uint64_t position = number_of_row(name);
        // No cursor lies between two keys of one position, so they share a page.
        if ((visited >= count || bytes >= scan_page_bytes) && position != cursor) {
            page.cursor = position;
            return false;
        }
        if (const record r = parse(row); is_live(r))
            page.keys.push_back({std::string(name.substr(row_prefix)), r.set != 0});
        cursor = position;
        ++visited;
        bytes += name.size() + row.size();
        return true;
    });
    return page;
}

bool disk_table::contains(std::string_view key, const std::string& member) const {
    return rows_->get(row_name(member_row, read(key).value_or(record()).set, member)).has_value();
}

void disk_table::each_member(std::string_view key, member_visitor visit) const {
    const std::string prefix = row_name(member_row, read(key).value_or(record()).set);
    rows_->scan(prefix, [&](std::string_view name, std::string_view /*row*/) {
        return name.starts_with(prefix) && visit(name.substr(row_prefix));
    });
}

// --- writes ---

void disk_table::set_text(const std::string& key, const std::string& text,
                          std::optional<std::int64_t> deadline) {
    const std::optional<record> before = read(key);
    const std::int64_t kept = before.has_value() && is_live(*before) ? before->value.deadline : 0;
    replace(key, before, record{.value = {deadline.value_or(kept), 0, text}});
}

void disk_table::set_deadline(const std::string& key, std::int64_t deadline) {
    const std::optional<record> before = read(key);
    std::optional<record> after = before;
    if (after.has_value()) after->value.deadline = deadline;
    replace(key, before, after);
}

bool disk_table::erase(const std::string& key) {
    const std::optional<record> before = read(key);
    replace(key, before, std::nullopt);
    return before.has_value() && is_live(*before);
}

std::size_t disk_table::change_set(const std::string& key, std::span<const std::string> members,
                                   bool inserts) {
    const std::optional<record> before = read(key);
    record after = before.has_value() && is_live(*before) ? *before : record();
    if (after.set == 0) after.set = ++last_set_;
    std::size_t changed = 0;
    for (const std::string& member : members) {
        const std::string name = row_name(member_row, after.set, member);
        if (rows_->get(name).has_value() == inserts) continue;
        correct_for_member(name, key, inserts);
        if (inserts)
            rows_->put(name, {});
        else
            rows_->erase(name);
        ++changed;
    }
    after.value.members = inserts ? after.value.members + changed : after.value.members - changed;
    replace(key, before, after.value.members == 0 ? std::nullopt : std::optional(after));
    writes_ += changed;
    return changed;
}

void disk_table::pass_time(std::int64_t now) { time_ = std::max(time_, now); }

void disk_table::end_batch() {
    const std::size_t most = most_deleted_after(writes_);
    if (first_deadline_ <= time_) delete_expired(most);
    delete_members(most);
    writes_ = 0;
    rows_->put(totals_row, bytes_of_number(table_version) +
                               bytes_of_number(static_cast<std::uint64_t>(time_)) +
                               bytes_of_number(size_) + bytes_of_number(last_set_));
}

void disk_table::delete_expired(std::size_t most) {
    std::vector<std::string> expired;
    first_deadline_ = never;
    rows_->scan(row_name(deadline_row, 0), [&](std::string_view name, std::string_view /*row*/) {
        if (name.front() != deadline_row) return false;
        const auto deadline = static_cast<std::int64_t>(number_of_row(name));
        if (deadline > time_ || expired.size() == most) {
            first_deadline_ = deadline;
            return false;
        }
        expired.emplace_back(name.substr(row_prefix));
        return true;
    });
    for (const std::string& key : expired) erase(key);
}

void disk_table::delete_members(std::size_t most) {
    const auto first_rows = [this](const std::string& prefix, std::size_t count) {
        std::vector<std::string> names;
        rows_->scan(prefix, [&](std::string_view name, std::string_view /*row*/) {
            if (!name.starts_with(prefix)) return false;
            names.emplace_back(name);
            return names.size() < count;
        });
        return names;
    };
    for (const std::string& set : first_rows(std::string(1, garbage_row), most)) {
        const auto members = first_rows(row_name(member_row, number_of_row(set)), most);
        for (const std::string& name : members) {
            correct_for_member(name, std::nullopt, false);
            rows_->erase(name);
        }
        if (members.size() == most) return;
        rows_->erase(set);
        most -= members.size();
    }
}

// --- the digest ---

void disk_table::begin_digest() {
    scan_ = digest_scan{.time = time_,
                        .last_set = last_set_,
                        .sum = digest_of_time(time_),
                        .next_key_row = std::string(1, key_row),
                        .open_sets = {}};
}

// Open sets go first, so that few of them are in memory.
std::optional<std::uint64_t> disk_table::continue_digest() {
    if (!scan_.has_value()) return std::nullopt;
    digest_scan& scan = *scan_;
    std::size_t bytes = 0;
    if (scan.open_sets.empty())
        digest_keys(scan, bytes);
    else
        digest_members(scan, bytes);
    std::size_t sets = 0;
    for (const auto& [number, set] : scan.open_sets) {
        rows_->prefetch(set.next_row, sets == 0 ? digest_step_bytes : digest_set_bytes);
        if (++sets == digest_step_bytes / digest_set_bytes) break;
    }
    if (sets > 0) return std::nullopt;
    if (scan.next_key_row.has_value()) {
        rows_->prefetch(*scan.next_key_row, digest_step_bytes);
        return std::nullopt;
    }
    const std::uint64_t digest = scan.sum;
    scan_.reset();
    return digest;
}

void disk_table::digest_keys(digest_scan& scan, std::size_t& bytes) const {
    const std::optional<std::string> from = std::exchange(scan.next_key_row, std::nullopt);
    if (!from.has_value()) return;
    rows_->scan(*from, [&](std::string_view name, std::string_view row) {
        if (name.front() != key_row) return false;
        if (bytes >= digest_step_bytes) {
            scan.next_key_row = name;
            return false;
        }
        bytes += digest_row_bytes + name.size() + row.size();
        const record r = parse(row);
        if (!scan.counts(r.value)) return true;
        const std::uint64_t salt = salt_of_key(name.substr(row_prefix));
        scan.sum += digest_of_value(salt, r.value);
        open_set(scan, r.set, salt);
        return true;
    });
}

void disk_table::digest_members(digest_scan& scan, std::size_t& bytes) const {
    while (!scan.open_sets.empty() && bytes < digest_step_bytes) {
        const auto first = scan.open_sets.begin();
        const std::string prefix = row_name(member_row, first->first);
        digest_scan::open_set& set = first->second;
        const std::string from = std::exchange(set.next_row, {});
        rows_->scan(from, [&](std::string_view name, std::string_view /*row*/) {
            if (!name.starts_with(prefix)) return false;
            if (bytes >= digest_step_bytes) {
                set.next_row = name;
                return false;
            }
            bytes += digest_row_bytes + name.size();
            scan.sum += digest_of_member(set.salt, name.substr(row_prefix));
            return true;
        });
        if (set.next_row.empty()) scan.open_sets.erase(first);
        bytes += digest_set_bytes;
    }
}

void disk_table::correct_for_key(std::string_view name, const std::optional<record>& before,
                                 const std::optional<record>& after) {
    if (!scan_.has_value() || !scan_->is_ahead(name)) return;
    const std::uint64_t salt = salt_of_key(name.substr(row_prefix));
    const bool will_count = after.has_value() && scan_->counts(after->value);
    if (will_count) scan_->sum -= digest_of_value(salt, after->value);
    if (!before.has_value() || !scan_->counts(before->value)) return;
    scan_->sum += digest_of_value(salt, before->value);
    // The scan would no longer find this set by its key.
    if (!will_count || after->set != before->set) open_set(*scan_, before->set, salt);
}

// A set that has lost its key is open, or does not count.
void disk_table::correct_for_member(std::string_view name, std::optional<std::string_view> key,
                                    bool inserts) {
    if (!scan_.has_value() || number_of_row(name) > scan_->last_set) return;
    std::optional<std::uint64_t> salt;
    if (const auto open = scan_->open_sets.find(number_of_row(name));
        open != scan_->open_sets.end()) {
        if (name >= open->second.next_row) salt = open->second.salt;
    } else if (key.has_value() && scan_->is_ahead(row_name(key_row, scan_position(*key), *key))) {
        salt = salt_of_key(*key);
    }
    if (!salt.has_value()) return;
    const std::uint64_t digest = digest_of_member(*salt, name.substr(row_prefix));
    scan_->sum += inserts ? 0 - digest : digest;
}

}  // namespace kv
