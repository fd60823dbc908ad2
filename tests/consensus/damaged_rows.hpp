// SPDX-License-Identifier: BSL-1.0
#pragma once

// A storage engine with one row that cannot be read, and a machine that looks up rows in it.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/consensus/state_store.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::test {

/// Every key has a row, and reading that of "damaged" fails. It stores only its header, and does so even after a failure.
class damaged_rows final : public consensus::state_store {
public:
    explicit damaged_rows(std::vector<std::byte>& stored_header) : header_(&stored_header) {}

    [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
        if (key == "damaged" || !failure().empty()) fail("wrong checksum");
        if (!failure().empty()) return std::nullopt;
        return "value";
    }
    void scan(std::string_view /*from*/, visitor /*visit*/) const override {
        fail("wrong checksum");
    }

private:
    void write(std::string_view /*key*/, std::optional<std::string_view> /*value*/) override {}
    void erase_all() override {}
    void commit(std::uint64_t index, std::span<const std::byte> bytes) override {
        index_ = index;
        header_->assign(bytes.begin(), bytes.end());
    }
    [[nodiscard]] std::vector<std::byte> header() const override { return *header_; }
    void begin_checkpoint() override {}
    void add_to_copy(std::vector<consensus::row_change> /*changes*/) override {}
    void finish_copy(std::uint64_t /*index*/, std::vector<std::byte> /*header*/) override {}
    void drop_copy() override {}
    consensus::store_progress poll() override { return {.durable = index_}; }

    std::vector<std::byte>* header_;
    std::uint64_t index_ = 0;
};

/// Its codec writes any number, but reads only 0 and 1.
struct found_rows {
    std::uint8_t count = 0;
};

/// A command is a key. The result of the key "undecodable" does not decode.
struct row_finder {
    using command = std::string;
    using answer = found_rows;

    [[nodiscard]] answer apply(const command& key) const {
        if (key == "undecodable") return {2};
        return {static_cast<std::uint8_t>(rows.get(key).has_value())};
    }
    consensus::state_store* store() { return &rows; }

    damaged_rows rows;
};

}  // namespace coterie::test

template <>
struct coterie::codec<coterie::test::found_rows> {
    static void encode(writer& w, const test::found_rows& found) { w.varint(found.count); }
    static expected<test::found_rows, decode_error> decode(reader& r) {
        return r.result(test::found_rows{static_cast<std::uint8_t>(r.boolean())});
    }
};
