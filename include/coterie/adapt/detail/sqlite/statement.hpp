// SPDX-License-Identifier: BSL-1.0
#pragma once

// A prepared statement of SQLite.

#include <sqlite3.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Requires: it is destroyed before its connection. Parameters count from 1 and columns from 0, as in SQLite.
class sqlite_statement {
public:
    /// Resets a statement at the end of a scope, also if a visitor throws.
    class reading {
    public:
        explicit reading(sqlite_statement& s) noexcept : statement_(&s) {}
        reading(const reading&) = delete;
        reading& operator=(const reading&) = delete;
        ~reading() { statement_->reset(); }

    private:
        sqlite_statement* statement_;
    };

    sqlite_statement() = default;
    sqlite_statement(sqlite3* db, const char* sql) noexcept {
        sqlite3_stmt* made = nullptr;
        ::sqlite3_prepare_v3(db, sql, -1, SQLITE_PREPARE_PERSISTENT, &made, nullptr);
        statement_.reset(made);
    }
    explicit operator bool() const noexcept { return statement_ != nullptr; }

    /// Requires: the bytes live until the last step. If they are too many for SQLite, the parameter becomes NULL.
    void bind(int at, std::span<const std::byte> bytes) noexcept {
        // An empty span may have no address, and that would bind NULL.
        const void* const data = bytes.empty() ? "" : static_cast<const void*>(bytes.data());
        ::sqlite3_bind_blob64(statement_.get(), at, data, bytes.size(), SQLITE_STATIC);
    }
    void bind(int at, std::int64_t number) noexcept {
        ::sqlite3_bind_int64(statement_.get(), at, number);
    }

    int step() noexcept { return ::sqlite3_step(statement_.get()); }
    /// Ends the reading. Until then a lock keeps the log from being copied.
    void reset() noexcept { ::sqlite3_reset(statement_.get()); }
    /// Runs a statement without rows. Returns: SQLITE_OK, or an error.
    int run() noexcept {
        errno = 0;  // `sqlite_file::is_full` may read it.
        const int result = step();
        reset();
        return result == SQLITE_DONE ? SQLITE_OK : result;
    }

    /// Returns a column of the current row. Its bytes are valid until the next step.
    [[nodiscard]] std::span<const std::byte> blob(int column) const noexcept {
        const void* const data = ::sqlite3_column_blob(statement_.get(), column);
        if (data == nullptr) return {};
        return {static_cast<const std::byte*>(data),
                static_cast<std::size_t>(::sqlite3_column_bytes(statement_.get(), column))};
    }
    [[nodiscard]] std::string_view text(int column) const noexcept {
        const auto bytes = blob(column);
        return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
    }
    [[nodiscard]] std::int64_t number(int column) const noexcept {
        return ::sqlite3_column_int64(statement_.get(), column);
    }
    [[nodiscard]] int type(int column) const noexcept {
        return ::sqlite3_column_type(statement_.get(), column);
    }

private:
    struct finalizer {
        void operator()(sqlite3_stmt* s) const noexcept { ::sqlite3_finalize(s); }
    };

    std::unique_ptr<sqlite3_stmt, finalizer> statement_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
