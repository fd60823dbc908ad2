// SPDX-License-Identifier: BSL-1.0
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "kv/admin/cluster_view.hpp"
#include "support/catch.hpp"

using kv::node_view;

namespace {

node_view answering(const std::string& name, std::map<std::string, std::string> fields) {
    return {.name = name,
            .state = "alive",
            .clients = "127.0.0.1:6379",
            .fields = std::move(fields),
            .silence = {}};
}

node_view silent(const std::string& name) {
    return {.name = name,
            .state = "alive",
            .clients = "127.0.0.1:6381",
            .fields = {},
            .silence = "Connection refused"};
}

}  // namespace

TEST_CASE("the drawing of a raft cluster shows who leads, and how far each log is") {
    const std::vector<node_view> nodes{answering("a", {{"engine", "raft"},
                                                       {"role", "leader"},
                                                       {"leader", "a"},
                                                       {"term", "3"},
                                                       {"voters", "a b c"},
                                                       {"learners", "d"},
                                                       {"lag.b", "0"},
                                                       {"lag.c", "400"},
                                                       {"lag.d", "100"},
                                                       {"keys", "7"},
                                                       {"lost_disks", "c"}}),
                                       answering("b", {{"engine", "raft"},
                                                       {"role", "follower"},
                                                       {"leader", "a"},
                                                       {"term", "3"},
                                                       {"voters", "a b c"},
                                                       {"keys", "7"}}),
                                       silent("c")};
    CHECK(kv::draw(nodes) ==
          "engine raft, term 3: a leads\n"
          "2 of 3 voters respond; a majority is 2\n"
          "\n"
          "node  state    clients         role      last 500 log entries  behind  keys\n"
          "a     alive    127.0.0.1:6379  leader    ####################       0     7\n"
          "b     alive    127.0.0.1:6379  follower  ####################       0     7\n"
          "c     silent   127.0.0.1:6381  no vote   ####................     400\n"
          "d     missing                  learner   ################....     100\n"
          "c has come back with an empty disk: kv members remove c, then add c\n"
          "\n"
          "c does not respond: Connection refused\n"
          "d does not respond: no contact yet; check that it runs, with the same --key and "
          "--cluster\n");
}

TEST_CASE("a node that was restored from another backup does not speak for its cluster") {
    const auto restored = [](const std::string& name, std::map<std::string, std::string> fields) {
        fields.insert({{"engine", "raft"}, {"term", "9"}, {"voters", "x y z"}, {"last", "5"}});
        return answering(name, std::move(fields));
    };
    const std::string text = kv::draw({restored("x", {{"role", "follower"}, {"leader", "y"}}),
                                       restored("y", {{"role", "leader"}, {"leader", "y"}}),
                                       restored("z", {{"role", "pre-candidate"},
                                                      {"needs_all_voters", "1"},
                                                      {"refused_leader", "y"}})});
    CHECK(text.starts_with("engine raft, term 9: y leads\n"));
    CHECK(text.contains("to keep them, stop the other nodes and see kv members force --help"));
}

TEST_CASE("the drawing of a raft cluster says that nobody leads") {
    const std::string text = kv::draw({answering("a", {{"engine", "raft"},
                                                       {"role", "pre-candidate"},
                                                       {"leader", ""},
                                                       {"term", "3"},
                                                       {"voters", "a b"}}),
                                       silent("b")});
    CHECK(
        text.starts_with("engine raft, term 3: no leader, so commands fail\n"
                         "1 of 2 voters respond; a majority is 2\n"));
}

TEST_CASE("the drawing of a raft cluster says which nodes its first start needs") {
    const auto voter = [](const std::string& name, const std::string& last) {
        return answering(
            name, {{"engine", "raft"}, {"role", "follower"}, {"voters", "a b c"}, {"last", last}});
    };
    const std::string headline = "engine raft, term 0: no leader, so commands fail\n";
    const std::string start = headline + "2 of 3 voters respond; a majority is 2\n";
    CHECK(kv::draw({voter("a", "0"), voter("b", "0")})
              .starts_with(start + "a new cluster begins when all its nodes run; start c too\n\n"));
    CHECK(kv::draw({voter("a", "0"), voter("b", "5")})
              .starts_with(headline +
                           "1 of 3 voters respond; a majority is 2\n"
                           "an empty disk has no vote: a; start c too\n"
                           "if the other voters are lost for good, see kv members force --help\n"));
    CHECK(kv::draw({voter("a", "5"), voter("b", "5")}).starts_with(start + "\n"));
}

TEST_CASE("the drawing of a raft cluster counts only votes that count, and names what is wrong") {
    const auto node = [](const std::string& name, std::map<std::string, std::string> fields) {
        fields.insert({{"engine", "raft"},
                       {"role", "follower"},
                       {"leader", "b"},
                       {"term", "2"},
                       {"cluster_id", "7"},
                       {"voters", "a b c d"},
                       {"counted", "a b c"}});
        return answering(name, std::move(fields));
    };
    CHECK(kv::draw(
              {node("a", {{"role", "leader"}, {"leader", "a"}, {"term", "9"}, {"cluster_id", "8"}}),
               node("b", {{"role", "leader"}, {"reverted_logs", "c"}, {"lag.d", "10"}}),
               node("c", {}), node("d", {{"full_disks", "d"}})}) ==
          "engine raft, term 2: b leads\n"
          "2 of 3 voters respond; a majority is 2\n"
          "\n"
          "node  state  clients         role      last 20 log entries   behind  keys\n"
          "a     alive  127.0.0.1:6379  foreign\n"
          "b     alive  127.0.0.1:6379  leader    ####################       0\n"
          "c     alive  127.0.0.1:6379  follower  ####################       0\n"
          "d     alive  127.0.0.1:6379  no vote   ##########..........      10\n"
          "a belongs to another cluster, which a leads; if that is the wrong one, start it with an "
          "empty folder and --join; kv members remove a, then add a\n"
          "c came back with a shorter log, and was sent the rest; check its disk\n"
          "the disk of d is full, so it stores no writes; free some space\n");
}

TEST_CASE("the drawing of a dynamo cluster shows what each node has, lacks, and keeps for others") {
    const auto node = [](const std::string& name, const char* complete, const char* hints) {
        return answering(name, {{"engine", "dynamo"},
                                {"nodes", "a b c"},
                                {"n", "3"},
                                {"r", "2"},
                                {"w", "2"},
                                {"ranges", "256"},
                                {"complete", complete},
                                {"hint_bytes", hints},
                                {"keys", "12"}});
    };
    CHECK(kv::draw({node("a", "256", "20000"), node("b", "128", "0"), silent("c")}) ==
          "engine dynamo: 3 replicas of each key; a read asks 2, a write waits for 2\n"
          "2 of 3 nodes respond\n"
          "\n"
          "node  state   clients         of keys  complete ranges                hints  keys\n"
          "a     alive   127.0.0.1:6379    100 %  ####################  256/256  20 kB    12\n"
          "b     alive   127.0.0.1:6379    100 %  ##########..........  128/256    0 B    12\n"
          "c     silent  127.0.0.1:6381    100 %\n"
          "hints are writes that a node keeps for an unreachable replica\n"
          "an incomplete range may lack writes; anti-entropy repairs it, and kv repair does so at "
          "once\n"
          "\n"
          "c does not respond: Connection refused\n");
}

TEST_CASE("the drawing of a cluster in which nobody answers says why") {
    CHECK(kv::draw({silent("a")}) ==
          "no node responds\n\na does not respond: Connection refused\n");
}

TEST_CASE("the drawing says which clocks are wrong") {
    const auto node = [](const std::string& name, const char* offset) {
        return answering(name, {{"engine", "raft"},
                                {"role", "follower"},
                                {"voters", "a b c"},
                                {"clock_offset_ms", offset}});
    };
    const std::string text = kv::draw({node("a", "250"), node("b", "1200"), node("c", "-300")});
    CHECK(
        text.ends_with("\n"
                       "the clock of b is 1.2 s ahead of most others; synchronize it with NTP\n"
                       "the clock of c is 0.3 s behind most others; synchronize it with NTP\n"));
}
