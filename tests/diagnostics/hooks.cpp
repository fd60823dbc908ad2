// SPDX-License-Identifier: BSL-1.0

// A host refuses an optional function with a wrong signature. The error names the right one.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/protocol.hpp>

using namespace coterie;

namespace {

struct plain : protocol_defaults {
    using address = std::string;
    using message = std::uint64_t;
    using error = nothing;
    using output = protocol_output<address, message, message>;

    static expected<void, error> receive(const address&, message, steady_time, output&) {
        return {};
    }
};

struct right : plain {
    static std::string why_not_ready(steady_time, steady_time, auto&) { return "no data"; }
    [[nodiscard]] bool may_stop_host() const { return waits == 0; }
    // Variables and types are no near misses.
    int waits = 0;
    struct met {};
};

// clang-format off
struct run_on_by_reference : plain { static void run_on(host_traits&) {} };
struct restore_without_token : plain { static void try_restore(int) {} };
struct explain_without_reader : plain { static std::string explain_undecodable() { return {}; } };
struct problem_with_time : plain { static std::string storage_problem(steady_time) { return {}; } };
struct met_without_time : plain { static void met(const std::string&, output&) {} };
struct stream_without_state : plain { static void stream_changed(const std::string&, steady_time, output&) {} };
struct version_with_sender : plain { static void note_sender_version(const std::string&, int) {} };
struct members_as_set : plain { static std::optional<std::set<std::string>> take_changed_members() { return {}; } };
struct ready_like_tick : plain { static std::string why_not_ready(steady_time, output&) { return {}; } };
struct generic_ready_like_tick final : plain { static std::string why_not_ready(steady_time, auto&) { return {}; } };
struct quorum_without_const : plain { bool has_proved_quorum() { return ++calls > 1; } int calls = 0; };
struct waits_as_names : plain { static std::vector<std::string> waits(steady_time) { return {}; } };
struct give_up_with_output : plain { static void give_up_on(const std::string&, output&) {} };
struct stop_without_progress : plain { static std::string continue_stop(steady_time, output&) { return {}; } };
struct stop_without_const : plain { bool may_stop_host() { return ++calls > 1; } int calls = 0; };
struct member_without_const : plain { bool is_still_member() { return ++calls > 1; } int calls = 0; };
struct intact_with_time : plain { static bool is_intact(steady_time) { return false; } };
struct hash_as_text : plain { static std::string hash_replica() { return {}; } };
struct option_as_flag : plain { static bool outdated_option() { return true; } };
struct inherited : stop_without_const {};

[[maybe_unused]] void add_all(host& node, const std::string& name, std::string_view view) {
    std::ignore = node.add("p", plain());
    std::ignore = node.add("p", right());
#if COTERIE_MUST_FAIL
    std::ignore = node.add("p", run_on_by_reference());  // error: void run_on(const host_traits& host)
    std::ignore = node.add("p", restore_without_token());  // error: try_restore(persist_token covers, const snapshot& saved)
    std::ignore = node.add("p", explain_without_reader());  // error: explain_undecodable(reader& record)
    std::ignore = node.add("p", problem_with_time());  // error: std::string storage_problem()
    std::ignore = node.add("p", met_without_time());  // error: met(const std::string& peer, steady_time now, output& out)
    std::ignore = node.add("p", stream_without_state());  // error: stream_changed(const std::string& peer, stream_state state,
    std::ignore = node.add("p", version_with_sender());  // error: note_sender_version(std::uint8_t newest)
    std::ignore = node.add("p", members_as_set());  // error: std::vector<std::string>> take_changed_members()
    std::ignore = node.add("p", ready_like_tick());  // error: why_not_ready(steady_time since, steady_time now, output& out)
    std::ignore = node.add("p", generic_ready_like_tick());  // error: why_not_ready(steady_time since,
    std::ignore = node.add("p", quorum_without_const());  // error: bool has_proved_quorum() const
    std::ignore = node.add("p", waits_as_names());  // error: std::vector<peer_wait> waits(steady_time now) const
    std::ignore = node.add("p", give_up_with_output());  // error: void give_up_on(const std::string& peer)
    std::ignore = node.add("p", stop_without_progress());  // error: continue_stop(const stop_progress& stop,
    std::ignore = node.add("p", stop_without_const());  // error: bool may_stop_host() const
    std::ignore = node.add("p", member_without_const());  // error: bool is_still_member() const
    std::ignore = node.add("p", intact_with_time());  // error: bool is_intact() const
    std::ignore = node.add("p", hash_as_text());  // error: std::optional<replica_state_hash> hash_replica()
    std::ignore = node.add(name, option_as_flag());  // error: std::string outdated_option() const
    std::ignore = node.add(view, inherited());  // error: bool may_stop_host() const
#else
    std::ignore = node.add(name, right());
    std::ignore = node.add(view, right());
#endif
}
// clang-format on

}  // namespace
