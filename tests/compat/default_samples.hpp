// SPDX-License-Identifier: BSL-1.0
#pragma once

// Samples of the trailing defaults that 0.3.0 writes or omits. The structs have fields with the same bytes, and differ
// in what the compiler knows about their defaults.

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/detail/leaderless/key_hash.hpp>

#include "compat/sample.hpp"
#include "core/bytes.hpp"

namespace coterie::test::library {

struct plain_job {
    std::uint32_t number = 0;
    std::uint32_t attempts = 3;
    std::uint32_t delay = 0;
    COTERIE_FIELDS(number, attempts, delay)

    friend bool operator==(const plain_job&, const plain_job&) = default;
};

struct job_with_constructor {
    job_with_constructor() {}  // NOLINT(modernize-use-equals-default): it must not be constexpr

    std::uint32_t number = 0;
    std::uint32_t attempts = 3;
    std::uint32_t delay = 0;
    COTERIE_FIELDS(number, attempts, delay)

    friend auto operator<=>(const job_with_constructor&, const job_with_constructor&) = default;
};

struct job_with_map {
    std::uint32_t number = 0;
    std::uint32_t attempts = 3;
    std::map<unsigned, char> labels;
    COTERIE_FIELDS(number, attempts, labels)

    friend bool operator==(const job_with_map&, const job_with_map&) = default;
};

template <bool IsConstant>
struct job_with_declaration {
    static constexpr bool has_constant_defaults = IsConstant;

    std::uint32_t number = 0;
    std::uint32_t attempts = 3;
    std::map<unsigned, char> labels;
    COTERIE_FIELDS(number, attempts, labels)

    friend bool operator==(const job_with_declaration&, const job_with_declaration&) = default;
};

/// Returns a job whose other fields have their defaults.
template <class Job>
Job job_numbered(std::uint32_t number) {
    Job job;
    job.number = number;
    return job;
}

/// Stands for the identity of a store whose application hashes the result of `encode`.
struct placed_by_encoding {
    static std::uint64_t token_of(const auto& key) { return crc32c(encode(key)); }
};

/// The bytes that docs/formats.md specifies for one kind of struct.
struct job_bytes {
    const char* all_defaults;
    const char* number_7;
    const char* number_7_as_key;
};

template <class Job>
void add_job_samples(std::vector<sample>& all, const std::string& kind,
                     const job_bytes& specified) {
    const auto job = job_numbered<Job>(7);
    all.push_back(encoded(kind + "/all_defaults", specified.all_defaults, Job()));
    all.push_back(encoded(kind + "/number_7", specified.number_7, job));
    // No page specifies the hash. It says where a key is stored, so it must stay that of the release.
    all.push_back(encoded(kind + "/hash", "", hash_of(hash_key{}, job)));
    all.push_back(encoded(kind + "/default_token", "", replication::detail::default_token(job)));
    const std::uint64_t token = crc32c(from_hex(specified.number_7_as_key));
    all.push_back(encoded(kind + "/own_token", to_hex(encode(token)),
                          replication::detail::token_for(placed_by_encoding(), job)));
}

inline std::vector<sample> default_samples() {
    constexpr job_bytes omits_all{
        .all_defaults = "00", .number_7 = "01 07", .number_7_as_key = "01 07"};
    constexpr job_bytes omits_zeros{
        .all_defaults = "02 00 03", .number_7 = "02 07 03", .number_7_as_key = "01 07"};
    constexpr job_bytes omits_none{
        .all_defaults = "03 00 03 00", .number_7 = "03 07 03 00", .number_7_as_key = "03 07 03 00"};
    std::vector<sample> all;
    add_job_samples<plain_job>(all, "plain", omits_all);
    add_job_samples<job_with_constructor>(all, "constructor", omits_zeros);
    add_job_samples<job_with_map>(all, "map", omits_zeros);
    add_job_samples<job_with_declaration<true>>(all, "declared_true", omits_all);
    add_job_samples<job_with_declaration<false>>(all, "declared_false", omits_none);
    return all;
}

}  // namespace coterie::test::library
