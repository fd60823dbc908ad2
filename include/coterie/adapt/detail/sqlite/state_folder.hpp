// SPDX-License-Identifier: BSL-1.0
#pragma once

// The folder of adapt/sqlite_state.hpp, and all that writes to it.
//
// The state is the file "state-N.sqlite" with the highest N. Each one begins as "copy.sqlite", and gets the next N once it
// is durable: an empty state, the rows of a leader, or those of a file without checksums of its pages. So a crash at any
// step leaves one whole state, and `open` deletes the other files.

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/adapt/detail/sqlite/file.hpp>
#include <coterie/adapt/detail/sqlite/state_changes.hpp>
#include <coterie/adapt/detail/sqlite/state_rows.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/adapt/sqlite_error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The first error is sticky, and no state changes after it. Thread safety: one thread after another may use it.
class state_folder {
public:
    /// The cache of a connection that uses few pages twice.
    static constexpr std::size_t small_cache_bytes = std::size_t{2} << 20;

    /// Locks the folder, and opens or creates its state.
    state_folder(std::string directory, const char* vfs, std::size_t cache_bytes);

    [[nodiscard]] const std::optional<sqlite_error>& error() const noexcept { return error_; }
    /// Opens another connection to the state, which any one thread may use. Returns: null after an error.
    [[nodiscard]] std::unique_ptr<state_rows> open_reader(std::size_t cache_bytes);

    /// Makes changes durable. Requires: they end with a commit.
    void write(const state_changes& changes);
    /// The log of a small state does not grow to `most_bytes`, which could fill a small volume.
    [[nodiscard]] bool is_checkpoint_due(std::size_t most_bytes) const noexcept {
        constexpr std::int64_t least_bytes = 4 << 20;
        const std::int64_t bytes = state_->file().log_end().value_or(0);
        return std::cmp_greater_equal(bytes, most_bytes) ||
               (bytes >= least_bytes && bytes >= state_->file().size());
    }
    void checkpoint() {
        if (!error_) state_->checkpoint();
        is_ok(*state_);
    }

    void add_to_copy(std::string_view key, std::optional<std::string_view> value);
    /// Makes the copy the state. Readers of the old one can go on until `remove_old_state`.
    void install_copy(std::optional<std::string_view> header);
    void delete_copy();
    void remove_old_state();

private:
    // The kernel would otherwise collect gigabytes of a copy, and its last sync would delay those of Raft's log.
    static constexpr std::size_t most_unsynced_bytes = std::size_t{16} << 20;

    [[nodiscard]] std::string path_of(std::uint64_t generation) const {
        return directory_ + "/state-" + std::to_string(generation) + ".sqlite";
    }
    [[nodiscard]] std::string copy_path() const { return directory_ + "/copy.sqlite"; }
    [[nodiscard]] static std::uint64_t generation_of(std::string_view name) noexcept;

    bool is_ok(const state_rows& rows) {
        if (!error_) error_ = rows.error();
        return !error_;
    }
    bool is_ok(const expected<void, file_errc>& done, const std::string& path);
    void remove(const std::string& path) {
        const auto removed = files_.remove(path);
        if (!removed.has_value() && removed.error() != file_errc::not_found) is_ok(removed, path);
    }
    bool open_state();
    void migrate();
    state_rows& copy();

    std::string directory_;
    const char* vfs_;
    std::size_t cache_bytes_;
    posix_files files_;  // It locks the folder until the connections are closed.
    std::uint64_t generation_ = 0;
    std::unique_ptr<state_rows> state_;
    std::unique_ptr<state_rows> old_state_;
    std::unique_ptr<state_rows> copy_;
    std::size_t unsynced_bytes_ = 0;
    std::optional<sqlite_error> error_;
};

// Returns 0 for a file that belongs to no state.
inline std::uint64_t state_folder::generation_of(std::string_view name) noexcept {
    constexpr std::string_view prefix = "state-";
    if (!name.starts_with(prefix)) return 0;
    std::uint64_t generation = 0;
    const char* const end = name.data() + name.size();
    const std::string_view rest(std::from_chars(name.data() + prefix.size(), end, generation).ptr,
                                end);
    return rest == ".sqlite" || rest == ".sqlite-wal" ? generation : 0;
}

inline bool state_folder::is_ok(const expected<void, file_errc>& done, const std::string& path) {
    if (done.has_value() || error_) return !error_;
    const sqlite_errc code = done.error() == file_errc::in_use     ? sqlite_errc::in_use
                             : done.error() == file_errc::no_space ? sqlite_errc::no_space
                                                                   : sqlite_errc::cannot_open;
    error_ = {code, path, code == sqlite_errc::cannot_open ? describe(done.error()) : ""};
    return false;
}

// --- opening ---------------------------------------------------------------------------------------

inline state_folder::state_folder(std::string directory, const char* vfs, std::size_t cache_bytes)
    : directory_(std::move(directory)), vfs_(vfs), cache_bytes_(cache_bytes) {
    if (!is_ok(files_.take_directory(directory_), directory_)) return;
    const auto found = files_.list(directory_);
    if (!found.has_value()) {
        is_ok(unexpected(found.error()), directory_);
        return;
    }
    for (const file_entry& f : *found)
        if (f.name.ends_with(".sqlite")) generation_ = std::max(generation_, generation_of(f.name));
    if (generation_ > 0 && !open_state()) return;
    // A process that was killed may have left a name that only the kernel has.
    if (!is_ok(files_.sync_directory(directory_), directory_)) return;
    for (const file_entry& f : *found)
        if (const std::uint64_t n = generation_of(f.name); n != 0 && n != generation_)
            remove(directory_ + '/' + f.name);
    delete_copy();
    if (generation_ == 0)
        install_copy(std::nullopt);
    else if (state_->is_stamped())
        checkpoint();  // Otherwise each restart would verify and write the same log again.
    else
        migrate();
}

inline bool state_folder::open_state() {
    state_ = std::make_unique<state_rows>(
        path_of(generation_),
        sqlite_settings{
            .access = sqlite_access::with_readers, .vfs = vfs_, .cache_bytes = cache_bytes_});
    return is_ok(*state_);
}

// The old file is verified first, or its damage would get valid checksums.
inline void state_folder::migrate() {
    state_->verify_and_read_all([this](std::string_view key, std::string_view value) {
        add_to_copy(key, value);
        return !error_;
    });
    const std::optional<std::string> header = state_->header();
    if (is_ok(*state_)) install_copy(header);
    if (!error_) return remove_old_state();
    if (error_->code == sqlite_errc::no_space)
        error_->detail = "the new format needs space for a second copy of the state, once";
    delete_copy();
}

inline std::unique_ptr<state_rows> state_folder::open_reader(std::size_t cache_bytes) {
    if (error_) return nullptr;
    auto reader = std::make_unique<state_rows>(path_of(generation_),
                                               sqlite_settings{.access = sqlite_access::reader,
                                                               .vfs = state_->file().vfs(),
                                                               .cache_bytes = cache_bytes});
    return is_ok(*reader) ? std::move(reader) : nullptr;
}

// --- writing ---------------------------------------------------------------------------------------

inline void state_folder::write(const state_changes& changes) {
    if (error_) return;
    if (changes.erases_all) state_->erase_all();
    for (const auto& [key, value] : changes.rows) state_->write(key, value);
    if (changes.header) state_->set_header(*changes.header);
    state_->commit();
    is_ok(*state_);
}

inline state_rows& state_folder::copy() {
    if (copy_ == nullptr)
        copy_ = std::make_unique<state_rows>(
            copy_path(),
            sqlite_settings{
                .access = sqlite_access::unlogged, .vfs = vfs_, .cache_bytes = small_cache_bytes});
    return *copy_;
}

inline void state_folder::add_to_copy(std::string_view key, std::optional<std::string_view> value) {
    if (error_) return;
    copy().write(key, value);
    unsynced_bytes_ += key.size() + value.value_or("").size();
    if (unsynced_bytes_ >= most_unsynced_bytes) {
        unsynced_bytes_ = 0;
        copy().commit();
    }
    is_ok(copy());
}

inline void state_folder::install_copy(std::optional<std::string_view> header) {
    if (error_) return;
    if (header) copy().set_header(*header);
    copy().finish();
    if (!is_ok(copy())) return;
    copy_.reset();
    ++generation_;
    if (!is_ok(files_.rename(copy_path(), path_of(generation_)), copy_path()) ||
        !is_ok(files_.sync_directory(directory_), directory_))
        return;
    delete_copy();
    old_state_ = std::move(state_);
    open_state();
}

inline void state_folder::delete_copy() {
    copy_.reset();
    for (const char* suffix : {"", "-wal", "-journal"}) remove(copy_path() + suffix);
}

inline void state_folder::remove_old_state() {
    const std::string path = old_state_->file().path();
    old_state_.reset();
    remove(path);
    remove(path + "-wal");
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
