// SPDX-License-Identifier: BSL-1.0
#pragma once

// A simulated disk. A reader sees a write at once, but the write is durable only after a sync. A crash before the sync
// loses the write, or a part of it.
//
//   disk.append("log", bytes);
//   self.sync("log", [&](expected<void, file_errc> done) { ... });     // of sim::node
//   disk.read("log");                                                      // after a restart
//
// It is a file_system (core/file_system.hpp), so a record_log runs on it. As on a real disk, the content and the name
// of a file become durable separately: `sync` is for the content, `sync_directory` for the name. `replace` and
// `sync_now` do both, for programs that keep a few small files.
//
// Source of the faults: Rebello et al., "Can applications recover from fsync failures?", ATC 2020; Pillai et al., "All
// File Systems Are Not Created Equal", OSDI 2014; Alagappan et al., "Protocol-aware recovery for consensus-based
// storage", FAST 2018.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/latency.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

/// The behaviour of a simulated disk: speed, size, failures, losses at a crash.
struct disk_profile {
    /// The capacity of a disk that is never full.
    static constexpr std::uint64_t unlimited = ~std::uint64_t{0};

    /// How long a sync takes.
    latency sync = latency::uniform(std::chrono::microseconds(100), std::chrono::milliseconds(2));
    /// The most bytes of all files together.
    std::uint64_t capacity = unlimited;
    /// The probability that a write or a sync fails.
    ///
    /// The next crash loses what a failed sync should have written, except for what survives. Later syncs succeed
    /// without it.
    double failure = 0;
    /// The probability that an unsynced write, rename or removal survives a crash.
    ///
    /// It is also the probability that a part of a lost write survives. 0 loses everything unsynced.
    double survival = 0.3;
    /// The probability that only a part of an unsynced write survives.
    double tearing = 0.3;
    /// The probability that later writes to a file can survive a crash after a lost one.
    ///
    /// Zeros are then in the place of the lost write. 0: a file keeps a beginning of what was written.
    double reordering = 0;

    friend constexpr bool operator==(const disk_profile&, const disk_profile&) = default;
};

/// A simulated disk: the files of one machine, which outlive crashes.
///
/// Thread safety: none. Complexity: `sync_directory` and `crash` are linear in the files. The others are logarithmic,
/// and linear in the bytes that they handle.
class disk {
public:
    using bytes = std::vector<std::byte>;

    explicit disk(rng random) noexcept;

    /// Sets the behaviour of the disk from now on.
    void set_profile(const disk_profile& profile) { profile_ = profile; }
    [[nodiscard]] const disk_profile& profile() const noexcept { return profile_; }

    /// Appends to a file, and creates it if needed. Errors: no_space, io_error; then nothing was written.
    [[nodiscard]] expected<void, file_errc> append(std::string_view file,
                                                   std::span<const std::byte> data);

    /// Replaces the content of a file, atomically and durably. Errors: as append.
    ///
    /// It works as a write to a second file, a sync, a rename and a sync of the directory.
    [[nodiscard]] expected<void, file_errc> replace(std::string_view file,
                                                    std::span<const std::byte> data);
    /// Does the same without the last step. Until `sync_now`, a crash may bring the whole old content back.
    [[nodiscard]] expected<void, file_errc> replace_unsynced(std::string_view file,
                                                             std::span<const std::byte> data);

    /// Returns the whole file as it is now; empty if there is none.
    [[nodiscard]] bytes read(std::string_view file) const;

    /// Reads from an offset, as many bytes as fit `into`. Returns: the number of bytes read. Errors: not_found.
    [[nodiscard]] expected<std::size_t, file_errc> read(std::string_view file, std::uint64_t offset,
                                                        std::span<std::byte> into) const;

    /// Shortens a file. Errors: not_found, io_error.
    [[nodiscard]] expected<void, file_errc> truncate(std::string_view file, std::uint64_t size);
    /// Removes a file. Errors: not_found, io_error.
    [[nodiscard]] expected<void, file_errc> remove(std::string_view file);
    /// Renames a file, and replaces a file that has the new name. Errors: not_found, io_error.
    [[nodiscard]] expected<void, file_errc> rename(std::string_view from, std::string_view to);

    /// Makes the content of a file durable, at once in simulated time. Errors: not_found, io_error.
    ///
    /// A program that should wait as on a real disk calls node::sync, or waits for draw_sync_time().
    [[nodiscard]] expected<void, file_errc> sync(std::string_view file);
    /// Makes the names in a directory durable. Errors: io_error.
    [[nodiscard]] expected<void, file_errc> sync_directory(std::string_view directory);
    /// Does nothing: every directory exists and belongs to the machine.
    [[nodiscard]] expected<void, file_errc> take_directory(std::string_view) { return {}; }
    /// Returns the files of a directory, in order.
    [[nodiscard]] expected<std::vector<file_entry>, file_errc> list(
        std::string_view directory) const;

    /// Returns the position of the last change of a file, up to which a sync that begins now goes. 0: there is no such
    /// file.
    [[nodiscard]] std::uint64_t position(std::string_view file) const;

    /// Makes the content and the name of a file durable, as of a position or as it is now. Errors: io_error.
    [[nodiscard]] expected<void, file_errc> sync_now(std::string_view file,
                                                     std::uint64_t up_to = ~std::uint64_t{0});

    /// Returns how long the next sync takes.
    [[nodiscard]] std::chrono::nanoseconds draw_sync_time() { return profile_.sync.draw(random_); }

    /// Does what a power failure does: see disk_profile.
    void crash();

    /// Forgets what failed syncs have left in the page cache, as a kernel may at any time. Unsynced writes stay.
    void drop_clean_pages();

    /// Returns a number that grows with each write, rename and removal.
    [[nodiscard]] std::uint64_t changes() const noexcept { return time_; }

    /// Flips one durable bit of a file, or of one of the files of a directory. An empty path stands for all files.
    void corrupt(std::string_view path);

    /// Writes up to 512 durable bytes of a file over other bytes of it, as a misdirected write does. The path is as for
    /// corrupt.
    void misdirect(std::string_view path);

    /// Deletes all files: a new disk in an old machine.
    void wipe() noexcept;

    /// Returns the number of bytes of all files.
    [[nodiscard]] std::uint64_t size() const noexcept;

    /// Returns the names of all files, in order.
    [[nodiscard]] std::vector<std::string> files() const;

private:
    /// A file without its name, which may have several over time; 0: none.
    using file_id = std::uint64_t;
    using name_table = std::map<std::string, file_id, std::less<>>;

    /// A write or a cut that is not durable.
    struct write {
        std::uint64_t time;
        std::uint64_t offset;
        bytes data;
        bool cuts;
    };
    struct content {
        bytes seen;
        bytes durable;
        coterie::detail::heap_vector<write> unsynced;
        std::uint64_t changed = 0;
    };
    /// A change of names that is not durable: `name` is that file, and `gone` is none.
    struct renaming {
        std::uint64_t time;
        std::string name;
        file_id file;
        std::string gone;
    };

    [[nodiscard]] bool fails() {
        return profile_.failure > 0 && bernoulli(random_, profile_.failure);
    }
    [[nodiscard]] bool has_room(std::uint64_t more) const noexcept;
    [[nodiscard]] const content* find(std::string_view file) const;
    [[nodiscard]] content* find(std::string_view file) {
        return const_cast<content*>(std::as_const(*this).find(file));
    }
    file_id make(std::string_view file);
    void change_names(std::string_view name, file_id file, std::string_view gone);
    template <class Affected>
    void make_names_durable(Affected affected);
    void write_out(content& c, std::uint64_t up_to, double survival);
    void forget_nameless();
    void crash(content& c);
    [[nodiscard]] content* draw_durable(std::string_view path);
    static void apply(name_table& names, const renaming& r);
    static void apply(bytes& content, const write& w);

    rng random_;
    disk_profile profile_;
    std::map<file_id, content> contents_;
    name_table names_;
    name_table durable_names_;
    coterie::detail::heap_vector<renaming> renamings_;
    file_id last_file_ = 0;
    /// Counts changes.
    std::uint64_t time_ = 0;
};

// --- details ---------------------------------------------------------------------------------------

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL bool disk::has_room(std::uint64_t more) const noexcept {
    const std::uint64_t capacity = profile_.capacity;
    if (capacity == disk_profile::unlimited) return true;
    return more <= capacity && size() <= capacity - more;
}

COTERIE_DETAIL_DECL const disk::content* disk::find(std::string_view file) const {
    const auto found = names_.find(file);
    return found == names_.end() ? nullptr : &contents_.at(found->second);
}

COTERIE_DETAIL_DECL disk::file_id disk::make(std::string_view file) {
    const file_id id = ++last_file_;
    contents_[id].changed = time_;
    change_names(file, id, {});
    return id;
}

COTERIE_DETAIL_DECL expected<void, file_errc> disk::append(std::string_view file,
                                                           std::span<const std::byte> data) {
    if (fails()) return unexpected(file_errc::io_error);
    if (!has_room(data.size())) return unexpected(file_errc::no_space);
    ++time_;
    content* const found = find(file);
    content& c = found != nullptr ? *found : contents_.at(make(file));
    c.unsynced.push_back({time_, c.seen.size(), bytes(data.begin(), data.end()), false});
    c.seen.insert(c.seen.end(), data.data(), data.data() + data.size());
    c.changed = time_;
    return {};
}

COTERIE_DETAIL_DECL expected<void, file_errc> disk::replace(std::string_view file,
                                                            std::span<const std::byte> data) {
    if (const auto written = replace_unsynced(file, data); !written.has_value()) return written;
    make_names_durable([&](const renaming& r) { return r.name == file || r.gone == file; });
    return {};
}

COTERIE_DETAIL_DECL expected<void, file_errc> disk::replace_unsynced(
    std::string_view file, std::span<const std::byte> data) {
    if (fails()) return unexpected(file_errc::io_error);
    if (!has_room(data.size())) return unexpected(file_errc::no_space);
    ++time_;
    content& c = contents_.at(make(file));
    c.seen.assign(data.begin(), data.end());
    c.durable = c.seen;
    forget_nameless();
    return {};
}

COTERIE_DETAIL_DECL disk::bytes disk::read(std::string_view file) const {
    const content* const c = find(file);
    return c == nullptr ? bytes{} : c->seen;
}

COTERIE_DETAIL_DECL expected<std::size_t, file_errc> disk::read(std::string_view file,
                                                                std::uint64_t offset,
                                                                std::span<std::byte> into) const {
    const content* const c = find(file);
    if (c == nullptr) return unexpected(file_errc::not_found);
    if (offset >= c->seen.size()) return 0;
    const auto from = std::span(c->seen).subspan(static_cast<std::size_t>(offset));
    const std::size_t size = std::min(from.size(), into.size());
    std::copy_n(from.begin(), size, into.begin());
    return size;
}

COTERIE_DETAIL_DECL expected<void, file_errc> disk::truncate(std::string_view file,
                                                             std::uint64_t size) {
    if (fails()) return unexpected(file_errc::io_error);
    content* const c = find(file);
    if (c == nullptr) return unexpected(file_errc::not_found);
    if (size >= c->seen.size()) return {};
    c->unsynced.push_back({++time_, size, {}, true});
    apply(c->seen, c->unsynced.back());
    c->changed = time_;
    return {};
}

COTERIE_DETAIL_DECL void disk::apply(bytes& content, const write& w) {
    const auto offset = static_cast<std::size_t>(w.offset);
    if (w.cuts && content.size() > offset) content.resize(offset);
    if (w.data.empty()) return;
    if (content.size() < offset + w.data.size()) content.resize(offset + w.data.size());
    std::copy(w.data.begin(), w.data.end(), content.begin() + static_cast<std::ptrdiff_t>(offset));
}

// --- details: names ----------------------------------------------------------------------------------

COTERIE_DETAIL_DECL void disk::apply(name_table& names, const renaming& r) {
    if (!r.gone.empty()) names.erase(r.gone);
    if (r.file != 0) names[r.name] = r.file;
}

COTERIE_DETAIL_DECL void disk::change_names(std::string_view name, file_id file,
                                            std::string_view gone) {
    renamings_.push_back({time_, std::string(name), file, std::string(gone)});
    apply(names_, renamings_.back());
}

COTERIE_DETAIL_DECL expected<void, file_errc> disk::remove(std::string_view file) {
    if (fails()) return unexpected(file_errc::io_error);
    if (find(file) == nullptr) return unexpected(file_errc::not_found);
    ++time_;
    change_names({}, 0, file);
    return {};
}

COTERIE_DETAIL_DECL expected<void, file_errc> disk::rename(std::string_view from,
                                                           std::string_view to) {
    if (fails()) return unexpected(file_errc::io_error);
    const auto found = names_.find(from);
    if (found == names_.end()) return unexpected(file_errc::not_found);
    ++time_;
    contents_.at(found->second).changed = time_;
    change_names(to, found->second, from);
    return {};
}

template <class Affected>
void disk::make_names_durable(Affected affected) {
    renamings_.erase_if([&](const renaming& r) {
        const bool now = affected(r);
        if (now) apply(durable_names_, r);
        return now;
    });
    forget_nameless();
}

COTERIE_DETAIL_DECL void disk::forget_nameless() {
    // Only when most are nameless, so that it costs little.
    const std::size_t named_at_most = names_.size() + durable_names_.size() + renamings_.size();
    if (contents_.size() <= 2 * named_at_most) return;
    std::vector<file_id> named;
    for (const auto& [name, id] : names_) named.push_back(id);
    for (const auto& [name, id] : durable_names_) named.push_back(id);
    for (const renaming& r : renamings_) named.push_back(r.file);
    std::sort(named.data(), named.data() + named.size());
    std::erase_if(contents_, [&](const auto& c) {
        return !std::binary_search(named.begin(), named.end(), c.first);
    });
}

COTERIE_DETAIL_DECL expected<std::vector<file_entry>, file_errc> disk::list(
    std::string_view directory) const {
    std::vector<file_entry> found;
    const std::string prefix = std::string(directory) + '/';
    for (auto f = names_.lower_bound(prefix); f != names_.end() && f->first.starts_with(prefix);
         ++f) {
        std::string name = f->first.substr(prefix.size());
        if (name.find('/') == std::string::npos)
            found.push_back({std::move(name), contents_.at(f->second).seen.size()});
    }
    return found;
}

// --- details: syncs and crashes ----------------------------------------------------------------------

// What does not survive is lost at the next crash, since nothing is left that a later sync would write.
COTERIE_DETAIL_DECL void disk::write_out(content& c, std::uint64_t up_to, double survival) {
    auto next = c.unsynced.begin();
    for (; next != c.unsynced.end() && next->time <= up_to; ++next)
        if (survival == 1 || bernoulli(random_, survival)) apply(c.durable, *next);
    c.unsynced.erase(c.unsynced.begin(), next);
}

COTERIE_DETAIL_DECL expected<void, file_errc> disk::sync(std::string_view file) {
    content* const c = find(file);
    if (c == nullptr) return unexpected(file_errc::not_found);
    const bool failed = fails();
    write_out(*c, time_, failed ? profile_.survival : 1);
    if (failed) return unexpected(file_errc::io_error);
    return {};
}

COTERIE_DETAIL_DECL expected<void, file_errc> disk::sync_directory(std::string_view directory) {
    if (fails()) return unexpected(file_errc::io_error);
    const auto is_here = [directory](std::string_view name) {
        const std::size_t slash = name.rfind('/');
        return slash != std::string_view::npos && name.substr(0, slash) == directory;
    };
    make_names_durable([&](const renaming& r) { return is_here(r.name) || is_here(r.gone); });
    return {};
}

COTERIE_DETAIL_DECL std::uint64_t disk::position(std::string_view file) const {
    const content* const c = find(file);
    return c == nullptr ? 0 : c->changed;
}

COTERIE_DETAIL_DECL expected<void, file_errc> disk::sync_now(std::string_view file,
                                                             std::uint64_t up_to) {
    const bool failed = fails();
    if (!failed)
        make_names_durable([&](const renaming& r) {
            return r.time <= up_to && (r.name == file || r.gone == file);
        });
    // What had the name then, even if another file has it now.
    const auto found = durable_names_.find(file);
    if (found != durable_names_.end())
        write_out(contents_.at(found->second), up_to, failed ? profile_.survival : 1);
    if (failed) return unexpected(file_errc::io_error);
    return {};
}

COTERIE_DETAIL_DECL void disk::crash() {
    for (const renaming& r : renamings_)
        if (bernoulli(random_, profile_.survival)) apply(durable_names_, r);
    renamings_.clear();
    names_ = durable_names_;
    for (const auto& [name, id] : names_) crash(contents_.at(id));
    forget_nameless();
}

COTERIE_DETAIL_DECL void disk::crash(content& c) {
    const auto is_reordered = [this] {
        return profile_.reordering > 0 && bernoulli(random_, profile_.reordering);
    };
    for (write& w : c.unsynced) {
        if (bernoulli(random_, profile_.survival)) {
            apply(c.durable, w);
            continue;
        }
        if (!w.data.empty() && bernoulli(random_, profile_.tearing)) {
            w.data.resize(static_cast<std::size_t>(uniform_below(random_, w.data.size())));
            if (!w.data.empty() && is_reordered()) {
                const std::uint64_t lost = uniform_below(random_, w.data.size());
                w.data.erase(w.data.begin(), w.data.begin() + static_cast<std::ptrdiff_t>(lost));
                w.offset += lost;
            }
            apply(c.durable, w);
        }
        if (!is_reordered()) break;
    }
    c.unsynced.clear();
    c.seen = c.durable;
}

COTERIE_DETAIL_DECL void disk::drop_clean_pages() {
    for (auto& [id, c] : contents_) {
        c.seen = c.durable;
        for (const write& w : c.unsynced) apply(c.seen, w);
    }
}

COTERIE_DETAIL_DECL disk::content* disk::draw_durable(std::string_view path) {
    const std::string prefix = path.empty() ? "" : std::string(path) + '/';
    std::vector<file_id> found;
    for (const auto& [name, id] : durable_names_)
        if ((name == path || name.starts_with(prefix)) && !contents_.at(id).durable.empty())
            found.push_back(id);
    if (found.empty()) return nullptr;
    if (found.size() == 1) return &contents_.at(found.front());
    return &contents_.at(found[static_cast<std::size_t>(uniform_below(random_, found.size()))]);
}

COTERIE_DETAIL_DECL void disk::corrupt(std::string_view path) {
    content* const c = draw_durable(path);
    if (c == nullptr) return;
    const auto bit = static_cast<std::size_t>(uniform_below(random_, c->durable.size() * 8));
    const std::byte flipped = std::byte{1} << (bit % 8);
    c->durable[bit / 8] ^= flipped;
    if (bit / 8 < c->seen.size()) c->seen[bit / 8] ^= flipped;
}

COTERIE_DETAIL_DECL void disk::misdirect(std::string_view path) {
    content* const c = draw_durable(path);
    if (c == nullptr || c->durable.size() < 2) return;
    const std::size_t size = std::min<std::size_t>(512, c->durable.size() / 2);
    const std::size_t blocks = c->durable.size() / size;
    const std::uint64_t drawn = uniform_below(random_, blocks);
    const auto from = static_cast<std::size_t>(drawn);
    const auto to =
        static_cast<std::size_t>((drawn + 1 + uniform_below(random_, blocks - 1)) % blocks);
    for (std::size_t i = 0; i < size; ++i) {
        const std::byte b = c->durable[from * size + i];
        c->durable[to * size + i] = b;
        if (to * size + i < c->seen.size()) c->seen[to * size + i] = b;
    }
}

COTERIE_DETAIL_DECL void disk::wipe() noexcept {
    contents_.clear();
    names_.clear();
    durable_names_.clear();
    renamings_.clear();
}

COTERIE_DETAIL_DECL std::uint64_t disk::size() const noexcept {
    std::uint64_t sum = 0;
    for (const auto& [name, id] : names_) sum += contents_.at(id).seen.size();
    return sum;
}

COTERIE_DETAIL_DECL std::vector<std::string> disk::files() const {
    std::vector<std::string> names;
    names.reserve(names_.size());
    for (const auto& [name, id] : names_) names.push_back(name);
    return names;
}

COTERIE_DETAIL_DECL disk::disk(rng random) noexcept : random_(random) {}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
