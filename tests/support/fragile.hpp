// SPDX-License-Identifier: BSL-1.0
#pragma once

// Users' code that throws at its n-th call: a key or a value, and a store.

#include <atomic>
#include <compare>
#include <cstdint>
#include <stdexcept>

#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/store_operation.hpp>

namespace coterie::test {

struct blown_fuse : std::runtime_error {
    blown_fuse() : std::runtime_error("the fuse has blown") {}
};

/// Throws once, at the n-th use after `arm(n)`.
class fuse {
public:
    void arm(int n) { left_ = n; }
    /// Returns: the uses that were left until it would throw; 0 if it has thrown.
    int disarm() { return left_.exchange(0); }
    void use() {
        if (left_ == 0) return;
        if (--left_ == 0) throw blown_fuse();
    }

private:
    std::atomic<int> left_ = 0;
};

/// A number whose copies, comparisons, hash and codec may throw. It has no move, so moves may throw too.
struct fragile {
    static inline fuse calls;

    fragile() = default;
    explicit fragile(int n) : number(n) {}
    fragile(const fragile& other) : number(other.get()) {}
    // NOLINTNEXTLINE(bugprone-unhandled-self-assignment,cert-oop54-cpp): it holds one number
    fragile& operator=(const fragile& other) {
        number = other.get();
        return *this;
    }
    ~fragile() = default;

    [[nodiscard]] int get() const {
        calls.use();
        return number;
    }
    [[nodiscard]] std::uint64_t hash(const hash_key& key) const { return hash_of(key, get()); }
    friend bool operator==(const fragile& a, const fragile& b) { return a.get() == b.number; }
    friend std::strong_ordering operator<=>(const fragile& a, const fragile& b) {
        return a.get() <=> b.number;
    }

    int number = 0;
};

/// A store whose reads, changes and syncs may throw.
template <class Key, class Value>
class fragile_store : public replication::memory_store<Key, Value> {
public:
    using base = replication::memory_store<Key, Value>;
    using outcome = coterie::expected<void, replication::store_errc>;

    explicit fragile_store(fuse& calls) : calls_(&calls) {}

    // NOLINTBEGIN(bugprone-derived-method-shadowing-base-method): a store is a concept
    auto get(std::uint64_t token, const Key& key, replication::stored<Value>& into) const {
        calls_->use();
        return base::get(token, key, into);
    }
    outcome put(std::uint64_t token, const Key& key, const replication::stored<Value>& what) {
        calls_->use();
        return base::put(token, key, what);
    }
    outcome commit() {
        calls_->use();
        return {};
    }
    outcome sync() {
        calls_->use();
        return {};
    }
    // NOLINTEND(bugprone-derived-method-shadowing-base-method)

private:
    fuse* calls_;
};

}  // namespace coterie::test

template <>
struct coterie::codec<coterie::test::fragile> {
    static void encode(writer& w, const test::fragile& x) { encode_to(w, x.get()); }
    static coterie::expected<test::fragile, decode_error> decode(reader& r) {
        test::fragile::calls.use();
        return r.result(test::fragile(r.value<int>()));
    }
};
