// SPDX-License-Identifier: BSL-1.0
#pragma once

// A key of the user's own type that has only a std::hash, and the node of a map in the folder own_keys/. The writer
// (writers/own_keys.cpp) compiles this file against a release, so these values are never changed.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <filesystem>
#include <functional>
#include <string>

#include <coterie/adapt/posix_files.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/clustered_map.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/store_driver.hpp>

#include "compat/library_cluster.hpp"

namespace coterie::test::library {

struct user {
    std::string name;
    auto operator<=>(const user&) const = default;
};

}  // namespace coterie::test::library

template <>
struct std::hash<coterie::test::library::user> {
    std::size_t operator()(const coterie::test::library::user& u) const {
        return std::hash<std::string>()(u.name);
    }
};

template <>
struct coterie::codec<coterie::test::library::user> {
    static void encode(writer& w, const test::library::user& u) { encode_to(w, u.name); }
    static std::expected<test::library::user, decode_error> decode(reader& r) {
        return r.result(test::library::user{r.value<std::string>()});
    }
};

namespace coterie::test::library {

using user_age = replication::last_writer_wins<int>;

/// The map has the age n for the user "user n", from 1 up to this number.
inline constexpr int stored_users = 20;
inline user user_of_age(int age) { return {"user " + std::to_string(age)}; }

/// The only node of a map, which the boot 1 founds. Each boot is a minute later, so that the store is never outdated.
class user_node : public folder_host {
public:
    using cluster = replication::clustered_map<user, user_age>;

    user_node(const std::filesystem::path& folder, std::uint64_t boot)
        : folder_host(folder, "a", boot), store_folder_(folder / "store") {}
    ~user_node() override { end_protocols(); }

    [[nodiscard]] wall_time wall_now() const override {
        return wall_time(std::chrono::seconds(1'770'076'800 + 60 * boot())) +
               now().time_since_epoch();
    }

    /// Adds the map with its store, and lets it start.
    hosted<cluster::map_type>& add_map(auto... token_of) {
        using store = replication::logged_store<user, user_age, adapt::posix_files>;
        const auto ring =
            placement::hash_ring::make({{.name = "a"}}, {.copies = 1, .points = 2}).value();
        replication::clustered_map_options options;
        options.map.copies.is_new_cluster = boot() == 1;
        auto& map = cluster::add(*this, "ages", ring, options, token_of...).value().map();
        map.on_event(replication::store_driver(
            map, store::open(store_files_, store_folder_, small_segments).value()));
        run({this});
        return map;
    }

private:
    std::filesystem::path store_folder_;
    adapt::posix_files store_files_;
};

}  // namespace coterie::test::library
