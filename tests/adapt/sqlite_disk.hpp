// SPDX-License-Identifier: BSL-1.0
#pragma once

// A disk for SQLite in memory, as a file layer (VFS) of its own: its power can fail, and it can be full.
//
// Source: "The SQLite OS Interface or VFS", sqlite.org.

#include <sqlite3.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/random.hpp>

namespace coterie::test {

/// Its files keep what was synced. Of the rest a crash leaves some sectors, whichever.
class sqlite_disk {
public:
    using bytes = std::vector<std::byte>;

    explicit sqlite_disk(std::uint64_t seed)
        : random_(seed), name_("test " + std::to_string(seed)) {
        files_.iVersion = 1;
        files_.szOsFile = sizeof(open_file);
        files_.mxPathname = 512;
        files_.zName = name_.c_str();
        files_.pAppData = this;
        files_.xOpen = [](sqlite3_vfs* v, const char* name, sqlite3_file* f, int flags, int* got) {
            return disk_of(v).open(name, f, flags, got);
        };
        files_.xDelete = [](sqlite3_vfs* v, const char* name, int is_durable) {
            disk_of(v).remove(name, is_durable != 0);
            return SQLITE_OK;
        };
        files_.xAccess = [](sqlite3_vfs* v, const char* name, int, int* is_there) {
            const auto found = disk_of(v).all_.find(name);
            *is_there = found != disk_of(v).all_.end() && !found->second->now.empty() ? 1 : 0;
            return SQLITE_OK;
        };
        files_.xFullPathname = [](sqlite3_vfs*, const char* name, int size, char* out) {
            ::sqlite3_snprintf(size, out, "%s", name);
            return SQLITE_OK;
        };
        files_.xRandomness = [](sqlite3_vfs* v, int size, char* out) {
            std::generate_n(out, size, [&] { return static_cast<char>(disk_of(v).random_()); });
            return size;
        };
        files_.xSleep = [](sqlite3_vfs*, int time) { return time; };
        files_.xCurrentTime = [](sqlite3_vfs*, double* days) {
            *days = 2460000;
            return SQLITE_OK;
        };
        files_.xGetLastError = [](sqlite3_vfs*, int, char*) { return 0; };
        ::sqlite3_vfs_register(&files_, 0);
    }
    sqlite_disk(const sqlite_disk&) = delete;
    sqlite_disk& operator=(const sqlite_disk&) = delete;
    ~sqlite_disk() { ::sqlite3_vfs_unregister(&files_); }

    [[nodiscard]] const char* name() const noexcept { return name_.c_str(); }
    /// What a file holds. Somebody may change it while nobody has it open.
    bytes& content(const std::string& name) { return all_.at(name)->now; }
    /// Puts a file there.
    void write(const std::string& name, bytes content) {
        all_[name] = std::make_shared<file>();
        all_[name]->now = std::move(content);
    }
    [[nodiscard]] const auto& files() const noexcept { return all_; }

    /// Writes and syncs so far.
    [[nodiscard]] std::uint64_t writes() const noexcept { return writes_; }
    /// After so many more of them each one fails with an error, until `mend()`.
    void fail_after(std::uint64_t writes, int error = SQLITE_FULL) {
        fails_at_ = writes_ + writes;
        error_ = error;
    }
    /// No file grows once all of them together have so many bytes.
    void set_capacity(std::size_t capacity) noexcept { capacity_ = capacity; }
    void mend() noexcept { fails_at_.reset(); }
    void set_read_only(bool is_read_only) noexcept { is_read_only_ = is_read_only; }

    /// The power fails. Requires: no file is open.
    void crash() {
        for (auto it = all_.begin(); it != all_.end();) {
            file& f = *it->second;
            const std::uint64_t kept = uniform_below(random_, 3);  // nothing, all, or some
            bytes left = std::move(f.durable);
            for (const change& c : f.changes) {
                if (kept == 0) break;
                if (c.is_cut) {
                    if (kept == 1 || uniform_below(random_, 2) == 0)
                        left.resize(std::min(left.size(), c.offset));
                    continue;
                }
                for (std::size_t at = 0; at < c.data.size();) {
                    const std::size_t size =
                        std::min(sector - (c.offset + at) % sector, c.data.size() - at);
                    if (kept == 1 || uniform_below(random_, 2) == 0)
                        put(left, c.offset + at,
                            {c.data.begin() + static_cast<std::ptrdiff_t>(at),
                             c.data.begin() + static_cast<std::ptrdiff_t>(at + size)});
                    at += size;
                }
            }
            f.now = f.durable = std::move(left);
            f.changes.clear();
            it = f.is_named || kept != 0 ? std::next(it) : all_.erase(it);
        }
        // The end of a name may not have been durable either.
        for (auto& [name, f] : removed_)
            if (!all_.contains(name) && uniform_below(random_, 2) == 0) {
                f->now = f->durable;
                f->changes.clear();
                all_.emplace(name, f);
            }
        removed_.clear();
    }

private:
    static constexpr std::size_t sector = 512;

    struct change {
        std::size_t offset;
        bytes data;
        bool is_cut;
    };
    struct file {
        bytes now, durable;
        std::vector<change> changes;  // since the last sync
        bool is_named = false;        // durably
    };
    struct open_file {
        sqlite3_file base;
        sqlite_disk* disk;
        std::shared_ptr<file> content;
    };

    static sqlite_disk& disk_of(sqlite3_vfs* v) { return *static_cast<sqlite_disk*>(v->pAppData); }
    static open_file& of(sqlite3_file* f) { return *reinterpret_cast<open_file*>(f); }

    static void put(bytes& to, std::size_t offset, const bytes& data) {
        if (to.size() < offset + data.size()) to.resize(offset + data.size());
        std::copy(data.begin(), data.end(), to.begin() + static_cast<std::ptrdiff_t>(offset));
    }

    int count_write() {
        ++writes_;
        return fails_at_.has_value() && writes_ > *fails_at_ ? error_ : SQLITE_OK;
    }

    [[nodiscard]] bool has_room(const file& f, std::size_t end) const {
        if (!capacity_.has_value() || end <= f.now.size()) return true;
        std::size_t used = end - f.now.size();
        for (const auto& [name, other] : all_) used += other->now.size();
        return used <= *capacity_;
    }

    void remove(const char* name, bool is_durable) {
        const auto found = all_.find(name);
        if (found == all_.end()) return;
        removed_.erase(name);
        if (!is_durable) removed_.emplace(name, found->second);
        all_.erase(found);
    }

    int open(const char* name, sqlite3_file* f, int flags, int* got) {
        f->pMethods = nullptr;
        if (is_read_only_) flags = (flags & ~SQLITE_OPEN_READWRITE) | SQLITE_OPEN_READONLY;
        if (got != nullptr) *got = flags;
        std::shared_ptr<file> content = std::make_shared<file>();
        if (name != nullptr) {
            const auto found = all_.find(name);
            if (found == all_.end() && (flags & SQLITE_OPEN_CREATE) == 0) return SQLITE_CANTOPEN;
            if (found != all_.end())
                content = found->second;
            else
                all_[name] = content;
        }
        ::new (f) open_file{.base = {&methods}, .disk = this, .content = std::move(content)};
        return SQLITE_OK;
    }

    static const sqlite3_io_methods methods;

    rng random_;
    std::string name_;
    sqlite3_vfs files_{};
    std::map<std::string, std::shared_ptr<file>> all_;
    std::map<std::string, std::shared_ptr<file>> removed_;
    std::uint64_t writes_ = 0;
    std::optional<std::uint64_t> fails_at_;
    std::optional<std::size_t> capacity_;
    int error_ = SQLITE_FULL;
    bool is_read_only_ = false;
};

inline const sqlite3_io_methods sqlite_disk::methods = {
    .iVersion = 1,
    .xClose =
        [](sqlite3_file* f) {
            of(f).~open_file();
            return SQLITE_OK;
        },
    .xRead =
        [](sqlite3_file* f, void* into, int size, sqlite3_int64 offset) {
            const bytes& all = of(f).content->now;
            const std::size_t from = std::min(static_cast<std::size_t>(offset), all.size());
            const std::size_t there = std::min(static_cast<std::size_t>(size), all.size() - from);
            auto* const out = static_cast<std::byte*>(into);
            std::copy_n(all.begin() + static_cast<std::ptrdiff_t>(from), there, out);
            std::fill(out + there, out + size, std::byte{0});
            return there < static_cast<std::size_t>(size) ? SQLITE_IOERR_SHORT_READ : SQLITE_OK;
        },
    .xWrite =
        [](sqlite3_file* f, const void* data, int size, sqlite3_int64 offset) {
            if (const int error = of(f).disk->count_write(); error != SQLITE_OK) return error;
            if (!of(f).disk->has_room(*of(f).content, static_cast<std::size_t>(offset + size)))
                return SQLITE_FULL;
            const auto* const from = static_cast<const std::byte*>(data);
            change c{.offset = static_cast<std::size_t>(offset),
                     .data = {from, from + size},
                     .is_cut = false};
            put(of(f).content->now, c.offset, c.data);
            of(f).content->changes.push_back(std::move(c));
            return SQLITE_OK;
        },
    .xTruncate =
        [](sqlite3_file* f, sqlite3_int64 size) {
            const auto s = static_cast<std::size_t>(size);
            bytes& all = of(f).content->now;
            all.resize(std::min(all.size(), s));
            of(f).content->changes.push_back({.offset = s, .data = {}, .is_cut = true});
            return SQLITE_OK;
        },
    .xSync =
        [](sqlite3_file* f, int) {
            const int error = of(f).disk->count_write();
            if (error != SQLITE_OK && error != SQLITE_FULL) return SQLITE_IOERR_FSYNC;
            file& c = *of(f).content;
            c.durable = c.now;
            c.changes.clear();
            c.is_named = true;
            return SQLITE_OK;
        },
    .xFileSize =
        [](sqlite3_file* f, sqlite3_int64* size) {
            *size = static_cast<sqlite3_int64>(of(f).content->now.size());
            return SQLITE_OK;
        },
    .xLock = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xCheckReservedLock =
        [](sqlite3_file*, int* is_locked) {
            *is_locked = 0;
            return SQLITE_OK;
        },
    .xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; },
    .xSectorSize = [](sqlite3_file*) { return static_cast<int>(sector); },
    .xDeviceCharacteristics = [](sqlite3_file*) { return SQLITE_IOCAP_POWERSAFE_OVERWRITE; },
    .xShmMap = nullptr,
    .xShmLock = nullptr,
    .xShmBarrier = nullptr,
    .xShmUnmap = nullptr,
    .xFetch = nullptr,
    .xUnfetch = nullptr,
};

}  // namespace coterie::test
