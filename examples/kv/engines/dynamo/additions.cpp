// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/dynamo/additions.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_set.hpp>

namespace kv {

/// Interns the large sets that were encoded last. A node reads its own replica by a message, and comparing the bytes of
/// that message costs much less than decoding them. The registry keeps no set alive.
class some_additions::registry {
public:
    static constexpr std::size_t least_bytes = std::size_t{16} << 10;

    static registry& instance() {
        static registry one;
        return one;
    }

    void add(const std::shared_ptr<shared>& encoded) {
        const std::lock_guard lock(mutex_);
        all_.at(next_++ % all_.size()) = encoded;
    }
    /// Returns the additions whose encoding comes next, and skips it. Returns null if there are none.
    std::shared_ptr<shared> find(coterie::reader& r) {
        const auto skip = [](coterie::reader& from, const std::vector<std::byte>& bytes) {
            const auto next = from.raw(bytes.size());
            return from.ok() && std::memcmp(next.data(), bytes.data(), bytes.size()) == 0;
        };
        const std::lock_guard lock(mutex_);
        for (const std::weak_ptr<shared>& entry : all_) {
            std::shared_ptr<shared> known = entry.lock();
            coterie::reader ahead = r;
            if (known == nullptr || !skip(ahead, known->number) || !skip(ahead, known->members))
                continue;
            r = ahead;
            return known;
        }
        return nullptr;
    }

private:
    std::mutex mutex_;
    std::array<std::weak_ptr<shared>, 16> all_;
    std::size_t next_ = 0;
};

const additions& some_additions::operator*() const {
    static const additions none;
    return all_ == nullptr ? none : all_->value;
}

some_additions::shared& some_additions::encoded() const {
    std::call_once(all_->is_encoded, [this] {
        all_->is_frozen = true;
        coterie::writer number(all_->number);
        encode_to(number, all_->value.number.up);
        encode_to(number, all_->value.number.down);
        all_->members = coterie::encode(all_->value.members);
        if (all_->members.size() >= registry::least_bytes) registry::instance().add(all_);
    });
    return *all_;
}

void some_additions::encode(coterie::writer& w) const {
    const shared& bytes = encoded();
    w.raw(bytes.number);
    w.raw(bytes.members);
}

some_additions some_additions::decode(coterie::reader& r) {
    some_additions read;
    if (r.remaining() >= registry::least_bytes) read.all_ = registry::instance().find(r);
    if (read.empty())
        read.change([&](additions& all) {
            all.number.up = r.value<coterie::crdt::g_counter<>>();
            all.number.down = r.value<coterie::crdt::g_counter<>>();
            all.members = r.value<coterie::crdt::or_set<std::string>>();
        });
    return read;
}

std::uint64_t some_additions::fingerprint(const coterie::hash_key& key, std::uint64_t salt) const {
    shared& s = encoded();
    const std::lock_guard lock(s.mutex);
    if (s.print == 0 || s.salt != salt || s.key != key) {
        s.print = hash_of(key, salt, s.number, s.members);
        s.key = key;
        s.salt = salt;
    }
    return s.print;
}

}  // namespace kv
