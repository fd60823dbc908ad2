// SPDX-License-Identifier: BSL-1.0
#pragma once

// Samples of the messages and files of the example kv that date from 0.2.0.

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <span>
#include <string>
#include <vector>

#include "common/file.hpp"
#include "compat/library_values.hpp"
#include "compat/sample.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/dynamo/key_listing.hpp"
#include "kv/engines/raft/founding_guard.hpp"
#include "kv/engines/raft/founding_state.hpp"
#include "kv/server/node.hpp"
#include "kv/server/store_folder.hpp"
#include "support/temporary_folder.hpp"

namespace coterie::test::library {

inline bool is_same_key(const kv::listed_key& a, const kv::listed_key& b) {
    return a.token == b.token && a.key == b.key && a.fingerprint == b.fingerprint &&
           a.type == b.type;
}

inline bool is_same_note(const kv::listing_note& a, const kv::listing_note& b) {
    return a.what == b.what && a.step == b.step && a.token == b.token && a.count == b.count &&
           std::ranges::equal(a.keys, b.keys, is_same_key);
}

inline std::vector<sample> kv_samples() {
    using kind = kv::listing_note::kind;
    const std::vector<kv::listed_key> keys{
        {.token = 3, .key = "a", .fingerprint = 4, .type = kv::entry_type::none},
        {.token = 5, .key = "b", .fingerprint = 6, .type = kv::entry_type::text},
        {.token = 7, .key = "c", .fingerprint = 8, .type = kv::entry_type::set},
    };
    const kv::listing_note request{
        .what = kind::request, .step = 9, .token = 300, .count = 10, .keys = {}};
    const kv::listing_note page{.what = kind::page, .step = 9, .token = 300, .keys = keys};
    const kv::listing_note refusal{.what = kind::refusal, .step = 9, .keys = {}};
    return {
        encoded("cluster_claim", "ac02 05 01",
                kv::cluster_claim{.cluster = 300, .disk = 5, .has_majority = true}),
        encoded("listing_note/request", "04 00 09 ac02 0a", request, is_same_note),
        encoded("listing_note/page", "05 01 09 ac02 00 03  0303016104 040501620601 040701630802",
                page, is_same_note),
        encoded("listing_note/refusal", "02 02 09", refusal, is_same_note),
    };
}

/// The file `founding` of a node in one state.
inline sample founding_sample(const std::string& word, kv::founding_state state) {
    const auto is_read_from = [state](std::span<const std::byte> stored) {
        const temporary_folder folder;
        std::ofstream(folder.path() / "founding")
            << std::string(reinterpret_cast<const char*>(stored.data()), stored.size());
        // Without a log the node would decide its state again.
        std::filesystem::create_directory(folder.path() / "keys");
        kv::node_options options;
        options.store = folder.path();
        return kv::load_founding(options, false) == state;
    };
    const temporary_folder folder;
    kv::save_founding(folder.path(), state).value();
    return {.name = word,
            .begins_with = hex_of(bytes_of(word + '\n')),
            .bytes = bytes_of(examples::read_file(folder.path() / "founding").value()),
            .is_read_from = is_read_from};
}

inline std::vector<sample> founding_samples() {
    using enum kv::founding_state;
    return {founding_sample("settled", settled), founding_sample("undecided", undecided),
            founding_sample("joins", joins), founding_sample("mistaken", mistaken),
            founding_sample("alone", alone)};
}

}  // namespace coterie::test::library
