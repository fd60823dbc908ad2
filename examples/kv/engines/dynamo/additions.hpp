// SPDX-License-Identifier: BSL-1.0
#pragma once

// The counter and the set of an entry (entry.hpp).

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/or_set.hpp>

#include "kv/engines/dynamo/wide_counter.hpp"

namespace kv {

/// What was added to a key since its generation began.
struct additions {
    wide_counter number;  ///< to the number that the text is
    coterie::crdt::or_set<std::string> members;

    friend bool operator==(const additions&, const additions&) = default;
};

/// Additions, or none at all. Most keys have none, and are copied and moved a lot.
///
/// Copies share their additions and the encoding of these, until one of them changes. So a large set is copied and
/// encoded once for each change, however often it is read, hashed and stored.
class some_additions {
public:
    some_additions() = default;
    some_additions(const some_additions& other) : all_(other.all_) {
        if (all_ != nullptr) all_->is_frozen = true;
    }
    some_additions(some_additions&&) noexcept = default;
    some_additions& operator=(const some_additions& other) { return *this = some_additions(other); }
    some_additions& operator=(some_additions&&) noexcept = default;
    ~some_additions() = default;

    [[nodiscard]] bool empty() const noexcept { return all_ == nullptr; }
    [[nodiscard]] const additions& operator*() const;
    [[nodiscard]] const additions* operator->() const { return &**this; }
    /// Appends the number and the members. Requires: not empty.
    void encode(coterie::writer& w) const;
    /// Reads what `encode` has written. If this process holds a large set of the same bytes, the result shares it.
    [[nodiscard]] static some_additions decode(coterie::reader& r);
    /// Returns a hash of `salt`, the number and the members. Requires: not empty.
    [[nodiscard]] std::uint64_t fingerprint(const coterie::hash_key& key, std::uint64_t salt) const;
    /// Calls `f(additions&)`. Returns: what that does.
    template <class F>
    auto change(F&& f) {
        if (all_ == nullptr || all_->is_frozen) all_ = std::make_shared<shared>(**this);
        struct tidy {
            std::shared_ptr<shared>* all;
            ~tidy() {
                if ((*all)->value == additions()) all->reset();
            }
        } const at_end{&all_};
        return std::forward<F>(f)(all_->value);
    }

    friend bool operator==(const some_additions& a, const some_additions& b) {
        return a.all_ == b.all_ || (!a.empty() && !b.empty() && *a == *b);
    }

private:
    // The threads of the host and of the store may own it together.
    struct shared {
        explicit shared(additions from) : value(std::move(from)) {}

        additions value;
        std::atomic<bool> is_frozen =
            false;  // It has been shared or encoded, and never changes again.
        std::once_flag is_encoded;
        std::vector<std::byte> number, members;  // the encodings
        std::mutex mutex;                        // of the last fingerprint
        coterie::hash_key key;
        std::uint64_t salt = 0;
        std::uint64_t print = 0;
    };
    class registry;

    [[nodiscard]] shared& encoded() const;

    std::shared_ptr<shared> all_;  // not equal to additions()
};

}  // namespace kv
