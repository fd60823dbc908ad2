// SPDX-License-Identifier: BSL-1.0
#pragma once

// The store that `kv load` works on, as one client sees it.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "kv/load/load_call.hpp"

namespace kv {

/// Carries out calls, one after another. Thread safety: none; each client has its own.
class load_target {
public:
    load_target() = default;
    load_target(const load_target&) = delete;
    load_target& operator=(const load_target&) = delete;
    virtual ~load_target() = default;

    /// Tries once. Where that fails the next call may go to another node.
    virtual load_answer call(const load_call& c) = 0;
};

struct load_target_options {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::vector<std::string> nodes{};
    std::string password{};
    std::string prefix{};  ///< of all keys
    // NOLINTEND(readability-redundant-member-init)
    std::size_t value_size = 0;  ///< shorter values are filled up
    bool has_stamps = false;     ///< texts are written by KV SET, which gives the stamp
    std::chrono::milliseconds timeout{5000};
};

/// Requires: at least one node. The client begins at the one of its number.
[[nodiscard]] std::unique_ptr<load_target> make_kv_target(const load_target_options& options,
                                                          std::size_t client);

/// The same for etcd; it knows texts alone. It is there where KV_HAS_HTTP is defined.
[[nodiscard]] std::unique_ptr<load_target> make_etcd_target(const load_target_options& options,
                                                            std::size_t client);

/// The name of a key, as "load:text:7".
[[nodiscard]] std::string key_of(const std::string& prefix, load_type type, std::size_t key);
/// A value as a text of at least this size.
[[nodiscard]] std::string text_of(std::uint64_t value, std::size_t size);
/// The text that stands for a value, without what fills it up.
[[nodiscard]] std::string unfilled(std::string text);

}  // namespace kv
