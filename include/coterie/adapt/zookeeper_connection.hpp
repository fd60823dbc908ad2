// SPDX-License-Identifier: BSL-1.0
#pragma once

// A session with ZooKeeper that one thread uses. libzookeeper calls back on threads of its own; this class hands over
// the results. For adapt/zookeeper.hpp.

#include <zookeeper/zookeeper.h>
#include <zookeeper/zookeeper.jute.h>

#include <algorithm>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>

namespace coterie::inline v0::adapt {

/// The lock recipe of other programs that shall exclude this library's locks, and be excluded by them.
enum class zookeeper_locks : std::uint8_t {
    own,      ///< only clients of this library take the locks
    curator,  ///< also Apache Curator's InterProcessMutex
    kazoo,    ///< also kazoo's Lock
};

/// Where ZooKeeper is, which user asks, and limits.
struct zookeeper_options {
    /// "host:port,host:port". A "/folder" after it puts all keys below that folder, whose parent must exist. Empty: the
    /// servers of client_options.
    std::string servers{};  // NOLINT(readability-redundant-member-init): or g++ warns without it
    /// "user:password", for ZooKeeper's scheme "digest". Only this user can then read and change the keys that the link
    /// creates.
    std::string login{};  // NOLINT(readability-redundant-member-init): or g++ warns without it
    /// How long a request waits for a server.
    std::chrono::nanoseconds patience = std::chrono::seconds(10);
    /// After this time without changes a poll gets an empty answer.
    std::chrono::nanoseconds poll_time = std::chrono::seconds(15);
    std::size_t max_keys = 10'000;     ///< keys in an answer
    std::size_t max_waiting = 10'000;  ///< requests without an answer
    /// ZooKeeper's jute.maxbuffer, in bytes. ZooKeeper closes the connection if a request is larger.
    std::size_t max_request_bytes = 1'000'000;
    /// Which other programs take the same locks.
    zookeeper_locks locks = zookeeper_locks::own;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (patience.count() <= 0) return "patience: expected more than 0";
        if (poll_time.count() <= 0) return "poll_time: expected more than 0";
        if (max_keys == 0) return "max_keys: expected more than 0";
        if (max_waiting == 0) return "max_waiting: expected more than 0";
        if (max_request_bytes == 0) return "max_request_bytes: expected more than 0";
        return nullptr;
    }
};

namespace detail {

/// What ZooKeeper has answered.
struct zookeeper_answer {
    int code = ZCLOSING;
    Stat stat{};
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::optional<std::string> data{};  ///< none: the node has no data, which is less than empty
    std::vector<std::string>
        names{};  ///< of children; of a transaction, the path that each part created
    // NOLINTEND(readability-redundant-member-init)
};

/// A part of a transaction.
struct zookeeper_change {
    enum class kind : std::uint8_t {
        check,
        create,
        set,
        remove
    };
    using enum kind;

    kind what{};
    std::string path;
    int version = -1;
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    std::optional<std::string> data{};
    int mode = 0;
};

/// Something that ZooKeeper tells unasked: of a watch, or of the session.
struct zookeeper_event {
    int type = 0;
    int state = 0;
    std::string path;
    std::uint64_t session = 0;
    std::chrono::milliseconds timeout{};  ///< after which the session expires
};

/// One session. All functions are for one thread, which also calls what is given to them.
class zookeeper_connection : public std::enable_shared_from_this<zookeeper_connection> {
public:
    using answer = zookeeper_answer;
    using done = callback<void(answer&&)>;
    using job = callback<void()>;

    /// `run(job)` has the one thread call it; libzookeeper's threads call `run`.
    zookeeper_connection(callback<void(job&&)> run, callback<void(zookeeper_event&&)> on_event)
        : run_(std::move(run)), on_event_(std::move(on_event)) {}
    zookeeper_connection(const zookeeper_connection&) = delete;
    zookeeper_connection& operator=(const zookeeper_connection&) = delete;
    /// Ends the session. With a server that does not answer it takes a few seconds at most.
    ~zookeeper_connection() {
        if (handle_ != nullptr) zookeeper_close(handle_);
    }

    /// Begins to connect. Returns: false where the servers' names make no sense or are not known.
    bool open(const zookeeper_options& options, std::chrono::milliseconds timeout) {
        constexpr std::chrono::milliseconds shortest(1);
        constexpr std::chrono::milliseconds longest(std::numeric_limits<int>::max());
        handle_ = zookeeper_init2(options.servers.c_str(), &watched,
                                  static_cast<int>(std::clamp(timeout, shortest, longest).count()),
                                  nullptr, this, ZOO_NO_LOG_CLIENTENV, [](const char*) {});
        if (handle_ == nullptr) return false;
        acl_ = options.login.empty() ? &ZOO_OPEN_ACL_UNSAFE : &ZOO_CREATOR_ALL_ACL;
        return options.login.empty() ||
               zoo_add_auth(handle_, "digest", options.login.data(),
                            static_cast<int>(options.login.size()), nullptr, nullptr) == ZOK;
    }

    void get(const std::string& path, bool watches, done then) {
        call* const c = begin(std::move(then));
        check(*c, zoo_aget(handle_, path.c_str(), watches ? 1 : 0, &got, c));
    }
    void exists(const std::string& path, bool watches, done then) {
        call* const c = begin(std::move(then));
        check(*c, zoo_aexists(handle_, path.c_str(), watches ? 1 : 0, &looked, c));
    }
    void children(const std::string& path, bool watches, done then) {
        call* const c = begin(std::move(then));
        check(*c, zoo_aget_children2(handle_, path.c_str(), watches ? 1 : 0, &listed, c));
    }
    /// Is answered when the server has all that the others had by now.
    void sync(done then) {
        call* const c = begin(std::move(then));
        check(*c, zoo_async(handle_, "/", &named, c));
    }
    /// Ends the watches of a node.
    void unwatch(const std::string& path) {
        call* const c = begin([](answer&&) {});
        // What is said to be a pointer to a function's pointer is used as the function's.
        check(*c, zoo_aremove_all_watches(handle_, path.c_str(), ZWATCHTYPE_ANY, 0,
                                          reinterpret_cast<void_completion_t*>(&committed), c));
    }
    /// Makes a node without data.
    void make_folder(const std::string& path, int mode, done then) {
        call* const c = begin(std::move(then));
        check(*c, zoo_acreate(handle_, path.c_str(), nullptr, -1, acl_, mode, &named, c));
    }
    /// Makes all changes or none. The answer's `stat` is that of a node that was set, if there is one.
    void commit(const std::vector<zookeeper_change>& changes, done then);

private:
    struct call {
        zookeeper_connection* from = nullptr;
        std::uint64_t number = 0;
        done then;
        // Of a transaction: libzookeeper writes there.
        std::vector<zoo_op_result_t> results;
        std::vector<Stat> stats;
        std::vector<std::string> paths;
    };

    call* begin(done then) {
        const std::uint64_t number = next_++;
        call& c = calls_[number];
        c.from = this;
        c.number = number;
        c.then = std::move(then);
        return &c;
    }
    // What was not sent is answered as well, and never at once.
    static void check(const call& c, int code) {
        if (code != ZOK) finish(&c, {.code = code});
    }
    static void finish(const void* data, answer&& a) {
        const call& c = *static_cast<const call*>(data);
        c.from->run_(
            [self = c.from->weak_from_this(), number = c.number, a = std::move(a)]() mutable {
                if (const auto open = self.lock()) open->take(number, std::move(a));
            });
    }
    void take(std::uint64_t number, answer&& a);

    static void watched(zhandle_t* handle, int type, int state, const char* path, void* context) {
        auto* const self = static_cast<zookeeper_connection*>(context);
        zookeeper_event e{.type = type,
                          .state = state,
                          .path = path == nullptr ? "" : path,
                          .timeout = std::chrono::milliseconds(zoo_recv_timeout(handle))};
        e.session = static_cast<std::uint64_t>(zoo_client_id(handle)->client_id);
        self->run_([weak = self->weak_from_this(), e = std::move(e)]() mutable {
            if (const auto open = weak.lock()) open->on_event_(std::move(e));
        });
    }
    static void got(int code, const char* value, int size, const Stat* stat, const void* c) {
        answer a{.code = code};
        if (stat != nullptr) a.stat = *stat;
        if (code == ZOK && size >= 0) a.data.emplace(value, static_cast<std::size_t>(size));
        finish(c, std::move(a));
    }
    static void looked(int code, const Stat* stat, const void* c) {
        finish(c, {.code = code, .stat = stat == nullptr ? Stat{} : *stat});
    }
    static void named(int code, const char* /*path*/, const void* c) { finish(c, {.code = code}); }
    static void listed(int code, const String_vector* names, const Stat* stat, const void* c) {
        answer a{.code = code, .stat = stat == nullptr ? Stat{} : *stat};
        for (int i = 0; names != nullptr && i < names->count; ++i)
            a.names.emplace_back(names->data[i]);
        finish(c, std::move(a));
    }
    static void committed(int code, const void* c) { finish(c, {.code = code}); }

    callback<void(job&&)> run_;
    callback<void(zookeeper_event&&)> on_event_;
    zhandle_t* handle_ = nullptr;
    const ACL_vector* acl_ = nullptr;
    std::map<std::uint64_t, call> calls_;  // that have no answer yet; libzookeeper points to them
    std::uint64_t next_ = 1;
};

inline void zookeeper_connection::commit(const std::vector<zookeeper_change>& changes, done then) {
    call* const c = begin(std::move(then));
    const std::size_t n = changes.size();
    std::vector<zoo_op_t> ops(n);
    c->results.resize(n);
    c->stats.resize(n);
    c->paths.resize(n);
    for (std::size_t i = 0; i < n; ++i) {
        const zookeeper_change& x = changes[i];
        const char* const data = x.data ? x.data->data() : nullptr;
        const int size = x.data ? static_cast<int>(x.data->size()) : -1;
        const char* const path = x.path.c_str();
        switch (x.what) {
            case zookeeper_change::check: zoo_check_op_init(&ops[i], path, x.version); break;
            case zookeeper_change::remove: zoo_delete_op_init(&ops[i], path, x.version); break;
            case zookeeper_change::set:
                zoo_set_op_init(&ops[i], path, data, size, x.version, &c->stats[i]);
                break;
            case zookeeper_change::create:
                c->paths[i].resize(x.path.size() + 16);  // with the number that ZooKeeper adds
                zoo_create_op_init(&ops[i], path, data, size, acl_, x.mode, c->paths[i].data(),
                                   static_cast<int>(c->paths[i].size()));
                break;
        }
    }
    check(*c,
          zoo_amulti(handle_, static_cast<int>(n), ops.data(), c->results.data(), &committed, c));
}

inline void zookeeper_connection::take(std::uint64_t number, answer&& a) {
    const auto at = calls_.find(number);
    if (at == calls_.end()) return;
    call c = std::move(at->second);
    calls_.erase(at);
    if (a.code == ZOK) {
        for (const Stat& s : c.stats)
            if (s.mzxid != 0) a.stat = s;
        for (const std::string& path : c.paths) a.names.emplace_back(path.c_str());
    }
    c.then(std::move(a));
}

}  // namespace detail

}  // namespace coterie::inline v0::adapt
