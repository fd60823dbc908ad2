// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds, copies and compares the files that the releases wrote.

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <ios>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/store_operation.hpp>

#include "compat/library_sessions.hpp"
#include "compat/library_values.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/temporary_folder.hpp"

namespace coterie::test::library {

/// A file or folder of 0.5.0 and of each later release. Add each new release here.
inline std::vector<std::filesystem::path> since_0_5(const std::filesystem::path& name) {
    return {project_data_dir() / "releases/4f2b2063" / name};
}

/// A file or folder of 0.4.0 and of each later release.
inline std::vector<std::filesystem::path> since_0_4(const std::filesystem::path& name) {
    auto all = since_0_5(name);
    all.insert(all.begin(), project_data_dir() / "releases/dbdcab65" / name);
    return all;
}

/// A file or folder of 0.3.0 and of each later release.
inline std::vector<std::filesystem::path> since_0_3(const std::filesystem::path& name) {
    auto all = since_0_4(name);
    all.insert(all.begin(), project_data_dir() / "releases/2a987345" / name);
    return all;
}

/// A file or folder of 0.2.0 and of each later release.
inline std::vector<std::filesystem::path> since_0_2(const std::filesystem::path& name) {
    auto all = since_0_3(name);
    all.insert(all.begin(), project_data_dir() / "releases/b52dca7c" / name);
    return all;
}

/// The folder library/ of each release that has these formats.
inline std::vector<std::filesystem::path> releases() {
    auto all = since_0_2("library");
    all.insert(all.begin(), project_data_dir() / "releases/ec43dc4/library");
    return all;
}

/// A copy of a release's folder, since opening a store may change it.
class folder_copy : public temporary_folder {
public:
    explicit folder_copy(const std::filesystem::path& from) {
        std::filesystem::copy(from, path(), std::filesystem::copy_options::recursive);
    }
};

inline std::string content_of(const std::filesystem::path& file) {
    std::ifstream in(file, std::ios::binary);
    REQUIRE(in.is_open());
    return {std::istreambuf_iterator<char>(in), {}};
}

/// The name and the bytes of each file in a folder.
inline std::map<std::string, std::string> files_in(const std::filesystem::path& folder) {
    std::map<std::string, std::string> files;
    for (const auto& entry : std::filesystem::directory_iterator(folder))
        files[entry.path().filename().string()] = content_of(entry.path());
    return files;
}

/// The content of the snapshot in the folder of a record log, without the file's header and checksum.
inline std::vector<std::byte> snapshot_in(const std::filesystem::path& folder) {
    constexpr std::size_t header = 24;
    constexpr std::size_t checksum = 4;
    std::string file;
    for (const auto& [name, content] : files_in(folder))
        if (name.ends_with(".snapshot")) file = content;
    REQUIRE(file.size() > header + checksum);
    return bytes_of(file.substr(header, file.size() - header - checksum));
}

/// The disk ids of the nodes a and b. A node draws its id since 0.2.0, and stores it after the version of its snapshot.
inline std::vector<consensus::member_disk> ledger_disks(const std::filesystem::path& cluster) {
    std::vector<consensus::member_disk> disks;
    for (const char* const node : {"a", "b"}) {
        const auto snapshot = snapshot_in(cluster / node / "ledger");
        reader r(snapshot);
        (void)r.fixed<std::uint8_t>();
        disks.push_back({.node = node, .number = r.fixed<std::uint64_t>()});
    }
    return disks;
}

/// Reads a file with a name and hexadecimal bytes in each line.
inline std::map<std::string, std::vector<std::byte>> named_bytes(
    const std::filesystem::path& file) {
    std::ifstream in(file);
    REQUIRE(in.is_open());
    std::map<std::string, std::vector<std::byte>> all;
    for (std::string name, hex; in >> name >> hex;)
        for (std::size_t i = 0; i < hex.size(); i += 2)
            all[name].push_back(static_cast<std::byte>(std::stoi(hex.substr(i, 2), nullptr, 16)));
    return all;
}

/// Checks that today's sessions accept the recorded packets, and send the same ones.
void check_conversation(const std::filesystem::path& file, const auto& seal, channel via) {
    auto recorded = named_bytes(file);
    const auto received = converse(seal, via, [&](const std::string& name, const auto& packet) {
        INFO(name);
        auto old = recorded.at(name);
        recorded.erase(name);
        CHECK(hex_of(packet) == hex_of(old));
        return old;
    });
    CHECK(recorded.empty());
    CHECK(received == std::vector{bytes_of("a:7101"), bytes_of("first"), bytes_of("b:7101"),
                                  bytes_of("back"), bytes_of("a:7101"), bytes_of("second")});
}

std::vector<row> rows_of(auto& store) {
    std::vector<row> rows;
    const auto add = [&](std::uint64_t token, const std::string& key, const text_value& value) {
        rows.push_back({token, key, {.value = value}});
        return true;
    };
    REQUIRE(store.scan(0, ~std::uint64_t{0}, nullptr, add).has_value());
    for (row& r : rows) {
        replication::stored<text_value> found;
        REQUIRE(store.get(r.token, r.key, found).value());
        CHECK(found.value == r.what.value);
        r.what = found;
    }
    return rows;
}

/// Checks all rows of the store that `open()` returns. Then adds a row, opens the store again, and checks once more.
void check_store(auto open) {
    std::vector<row> rows = later_rows();
    {
        auto store = open();
        CHECK(store.mark() == wide);
        CHECK(rows_of(store) == rows);
        const row added{1, "added", {.value = written("today", 8)}};
        rows.insert(rows.begin() + 1, added);
        REQUIRE(store.put(added.token, added.key, added.what).has_value());
        REQUIRE(store.commit().has_value());
        REQUIRE(store.sync().has_value());
    }
    auto store = open();
    CHECK(store.mark() == wide);
    CHECK(rows_of(store) == rows);
}

}  // namespace coterie::test::library
