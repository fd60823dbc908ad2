// SPDX-License-Identifier: BSL-1.0

// Any files are a record log, or are refused; and a log has no record that was not written with its checksum.
//
// The input says what the files hold. Its first byte is the number that the snapshot covers, 0 for none. Then come pieces:
// a byte of which the two lowest bits are the kind and the others a number, the size, and as many bytes. The remains of a
// crash with the number 63 are an entry of the high-water mark instead.

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/record_frame.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/sim/disk.hpp>

#include "decoded.hpp"

namespace {

using namespace coterie;
using fuzz::demand;
using bytes = std::vector<std::byte>;
using file_log = record_log<sim::disk>;

constexpr std::uint32_t salt = 0x5A17;

std::string path(std::uint64_t number, const char* kind) {
    const std::string digits = std::to_string(number);
    return "log/" + std::string(20 - digits.size(), '0') + digits + kind;
}

/// Writes what the input says, with checksums that are right.
class written_files {
public:
    written_files(sim::disk& disk, std::span<const std::byte> input) : disk_(&disk) {
        if (input.empty()) return;
        if (const auto covers = std::to_integer<std::uint64_t>(input[0]))
            begin_file(path(covers, ".snapshot"), 's', covers);
        begin_segment();
        input = input.subspan(1);
        while (input.size() >= 2) {
            const auto kind = std::to_integer<std::uint32_t>(input[0]);
            const auto size = std::min(std::to_integer<std::size_t>(input[1]), input.size() - 2);
            add(kind & 3, kind >> 2, input.subspan(2, size));
            input = input.subspan(2 + size);
        }
        end_file();
        if (progress_.empty()) return;
        begin_file("log/durable", 'd', 0);
        content_.insert(content_.end(), progress_.begin(), progress_.end());
        end_file();
    }

    [[nodiscard]] bool has(std::uint64_t number, std::span<const std::byte> record) const {
        const auto found = records_.find(number);
        return found != records_.end() &&
               found->second.contains(bytes(record.begin(), record.end()));
    }

private:
    void add(std::uint32_t kind, std::uint32_t number, std::span<const std::byte> data) {
        switch (kind) {
            case 0: return add_record(number + 1, data);
            case 1:  // a mark
                return add_frame({.number = next_ - 1, .size = 0, .unsynced = 0, .sum = salt}, {});
            case 2:  // what a crash left
                if (number == 63) return add_progress(data);
                content_.insert(content_.end(), data.begin(), data.end());
                return;
            default:  // the next segment, and records that are missing between the two
                end_file();
                next_ += number;
                return begin_segment();
        }
    }
    void add_record(std::uint32_t unsynced, std::span<const std::byte> data) {
        const auto size = static_cast<std::uint32_t>(data.size());
        add_frame({.number = next_, .size = size, .unsynced = unsynced, .sum = crc32c(data, salt)},
                  data);
        records_[next_++].emplace(data.begin(), data.end());
    }
    // An entry of 24 bytes gets its checksum, and any other is torn.
    void add_progress(std::span<const std::byte> data) {
        progress_.insert(progress_.end(), data.begin(), data.end());
        if (data.size() != 24) return;
        progress_.resize(progress_.size() + 4);
        detail::store<std::endian::little>(crc32c(data, salt), &progress_[progress_.size() - 4]);
    }
    void add_frame(const detail::record_frame& f, std::span<const std::byte> data) {
        std::array<std::byte, detail::record_frame::header_size> header{};
        f.encode(salt, header);
        content_.insert(content_.end(), header.begin(), header.end());
        content_.insert(content_.end(), data.begin(), data.end());
    }
    void begin_segment() { begin_file(path(next_, ".log"), 'r', next_); }
    void begin_file(const std::string& name, char kind, std::uint64_t number) {
        end_file();
        const auto header =
            detail::log_file_header{.kind = kind, .number = number, .salt = salt}.encode();
        content_.assign(header.begin(), header.end());
        name_ = name;
    }
    void end_file() {
        if (!name_.empty()) demand(disk_->replace(name_, content_).has_value());
        name_.clear();
    }

    sim::disk* disk_;
    std::string name_;
    bytes content_;
    bytes progress_;
    std::uint64_t next_ = 1;
    std::map<std::uint64_t, std::set<bytes>> records_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    sim::disk disk(rng(1));
    const written_files files(disk, std::as_bytes(std::span(data, size)));
    const record_log_options options{.segment_bytes = 1000, .key = {1, 2}};
    auto log = file_log::open(disk, "log", options);
    if (!log.has_value()) {
        demand(log.error().code != record_log_errc::files_failed);
        return 0;
    }
    const std::uint64_t next = log->next();
    const auto check = [&](std::uint64_t number, std::span<const std::byte> record) {
        demand(number == next || files.has(number, record));
    };
    demand(log->replay(check).has_value());
    // It goes on from there, and is the same again.
    demand(log->append({}) == next && log->sync().has_value());
    log = file_log::open(disk, "log", options);
    demand(log.has_value() && log->next() == next + 1);
    demand(log->replay(check).has_value());
    return 0;
}
