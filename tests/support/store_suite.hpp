// SPDX-License-Identifier: BSL-1.0
#pragma once

// What every store of a replica must do (replication/store_operation.hpp), whatever it keeps its keys in.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/store_operation.hpp>

#include "support/catch.hpp"

namespace coterie::test {

using stored_text = replication::stored<replication::last_writer_wins<std::string>>;

/// All that a store should hold.
struct store_content {
    std::map<std::pair<std::uint64_t, std::string>, stored_text> keys;
    std::uint64_t mark = 0;

    friend bool operator==(const store_content&, const store_content&) = default;
};

inline stored_text text_of(std::string characters, std::uint64_t number) {
    stored_text made{.value = {}, .life = number, .is_held = number % 2 == 0};
    REQUIRE(made.value
                .apply(std::move(characters),
                       {.time = causality::hybrid_timestamp::from_word(number), .writer = {}})
                .has_value());
    return made;
}

/// All that a store holds, read in pages of `page` keys. Fails where `get` says something else than `scan`.
template <class Store>
coterie::expected<store_content, replication::store_errc> content_of(Store& store,
                                                                     std::size_t page = 7) {
    using value = replication::last_writer_wins<std::string>;
    store_content found{.keys = {}, .mark = store.mark()};
    std::optional<std::pair<std::uint64_t, std::string>> last;
    for (std::size_t seen = page; seen == page;) {
        seen = 0;
        std::vector<std::pair<std::uint64_t, std::string>> names;
        std::vector<value> values;
        const auto done =
            store.scan(last.has_value() ? last->first : 0, ~std::uint64_t{0},
                       last.has_value() ? &last->second : nullptr,
                       [&](std::uint64_t token, const std::string& key, const value& v) {
                           names.emplace_back(token, key);
                           values.push_back(v);
                           return ++seen < page;
                       });
        if (!done.has_value()) return coterie::unexpected(done.error());
        for (std::size_t i = 0; i < names.size(); ++i) {
            if (last.has_value()) CHECK(last->first <= names[i].first);
            stored_text there;
            const auto got = store.get(names[i].first, names[i].second, there);
            if (!got.has_value()) return coterie::unexpected(got.error());
            CHECK(*got);
            CHECK(there.value == values[i]);
            CHECK(found.keys.emplace(names[i], there).second);  // no key comes twice
            last = names[i];
        }
    }
    return found;
}

/// Changes a store at random, a batch at a time, and a model beside it.
class store_writer {
public:
    explicit store_writer(std::uint64_t seed) : random_(seed) {}

    /// Makes a batch. Returns: what `commit` says, or what was wrong before.
    template <class Store>
    coterie::expected<void, replication::store_errc> write(Store& store) {
        store_content next = content;
        for (std::uint64_t n = 1 + uniform_below(random_, 4); n > 0; --n) {
            // Few tokens, so that some keys share one; and the largest and the smallest.
            const std::uint64_t token = (uniform_below(random_, 5) - 2) * (std::uint64_t{1} << 62);
            const std::string key(uniform_below(random_, 12),
                                  static_cast<char>('a' + uniform_below(random_, 3)));
            if (uniform_below(random_, 4) == 0) {
                if (const auto done = store.erase(token, key); !done.has_value()) return done;
                next.keys.erase({token, key});
            } else {
                const stored_text what =
                    text_of(std::string(uniform_below(random_, 300), 'x'), ++number_);
                if (const auto done = store.put(token, key, what); !done.has_value()) return done;
                next.keys[{token, key}] = what;
            }
        }
        if (uniform_below(random_, 3) == 0) {
            next.mark = ++number_;
            if (const auto done = store.set_mark(next.mark); !done.has_value()) return done;
        }
        const auto done = store.commit();
        if (done.has_value()) content = std::move(next);
        return done;
    }

    store_content content;

private:
    rng random_;
    std::uint64_t number_ = 0;
};

/// The suite. `reopen(store)` gives the store as its next owner finds it, if it keeps anything.
template <class Store, class Reopen>
void check_store(Store store, std::uint64_t seed, Reopen reopen) {
    store_writer changes(seed);
    stored_text nothing;
    CHECK(store.get(1, "none", nothing).value() == false);
    CHECK(content_of(store) == store_content());
    for (int i = 0; i < 300; ++i) {
        REQUIRE(changes.write(store).has_value());
        if (i % 10 == 3) REQUIRE(store.sync().has_value());
        if (i % 5 == 0)
            REQUIRE(content_of(store, 1 + static_cast<std::size_t>(i) % 9) == changes.content);
        if (i % 60 != 59) continue;
        REQUIRE(store.sync().has_value());
        store = reopen(std::move(store));
        REQUIRE(content_of(store) == changes.content);
    }

    // The label is a part of a batch, and outlives later batches and syncs.
    CHECK(store.label() == replication::store_label());
    const auto time = causality::hybrid_timestamp::from_word;
    const replication::store_label label{.cluster_name = 1,
                                         .first_ring = 2,
                                         .served = time(3),
                                         .repaired = time(4),
                                         .purgeable = time(5)};
    REQUIRE(store.set_label(label).has_value());
    for (const int batches : {1, 4000}) {
        for (int i = 0; i < batches; ++i) REQUIRE(changes.write(store).has_value());
        REQUIRE(store.sync().has_value());
        store = reopen(std::move(store));
        CHECK(store.label() == label);
        REQUIRE(content_of(store) == changes.content);
    }

    // A part of the ring, and no more of it than asked for.
    const std::uint64_t middle = std::uint64_t{1} << 62;
    std::size_t seen = 0;
    const auto count = [&](std::uint64_t token, const std::string&, const auto&) {
        CHECK(token == middle);
        return ++seen < 3;
    };
    REQUIRE(store.scan(middle, middle, nullptr, count).has_value());
    const auto is_there = [&](const auto& k) { return k.first.first == middle; };
    CHECK(seen == std::min<std::size_t>(3, static_cast<std::size_t>(std::ranges::count_if(
                                               changes.content.keys, is_there))));
}

}  // namespace coterie::test
