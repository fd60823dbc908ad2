// SPDX-License-Identifier: BSL-1.0
#include "kv/server/session.hpp"

#include <algorithm>
#include <cstddef>
#include <fstream>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <nlohmann/json.hpp>

#include "kv/engines/reply.hpp"
#include "local_session.hpp"
#include "support/allocation_counter.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"

namespace {

using namespace kv::test;
using kv::most_answer;

/// A text of the data: a character for each byte, U+0000 to U+00FF.
std::string bytes_of(std::string_view utf8) {
    std::string out;
    for (std::size_t i = 0; i < utf8.size(); ++i) {
        const auto c = static_cast<unsigned char>(utf8[i]);
        out += c < 0x80
                   ? utf8[i]
                   : static_cast<char>((c << 6) | (static_cast<unsigned char>(utf8[++i]) & 0x3F));
    }
    return out;
}

/// A command as clients send it.
std::string sent(const nlohmann::json& command) {
    std::string out = "*" + std::to_string(command.size()) + "\r\n";
    for (const auto& word : command) {
        const std::string text = bytes_of(word.get<std::string>());
        out += "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
    }
    return out;
}

}  // namespace

TEST_CASE("replies are those of redis-server") {
    std::ifstream file(coterie::test::data_dir() / "redis_replies.jsonl");
    const local_node node;
    auto client = connect(node);
    std::size_t rows = 0;
    for (std::string line; std::getline(file, line); ++rows) {
        INFO("row " << rows + 1 << ": " << line);
        nlohmann::json row = nlohmann::json::parse(line);
        if (row.contains("ours")) row.update(row["ours"]);
        client->take(row.contains("command") ? sent(row["command"])
                                             : bytes_of(row["bytes"].get<std::string>()));
        CHECK(client->sent() == bytes_of(row["reply"].get<std::string>()));
        CHECK(client->is_reading() != row.contains("closes"));
        client->sent().clear();
        if (!client->is_reading()) client = connect(node);
    }
    CHECK(rows > 100);
}

namespace {

std::string sent(std::initializer_list<std::string> words) {
    std::string out = "*" + std::to_string(words.size()) + "\r\n";
    for (const std::string& w : words) out += "$" + std::to_string(w.size()) + "\r\n" + w + "\r\n";
    return out;
}

std::string repeated(const std::string& text, std::size_t times) {
    std::string out;
    for (std::size_t i = 0; i < times; ++i) out += text;
    return out;
}

}  // namespace

TEST_CASE("commands of a pipeline are answered in their order, however slow the engine is") {
    local_node node;
    node.engine.is_slow = true;
    const auto client = connect(node);
    std::string pipeline =
        "SET a 1\r\nPING\r\nGET a\r\nFOO\r\nINCR a\r\nINCR a\r\nQUIT\r\nINCR a\r\n";
    client->take(pipeline);
    std::ranges::fill(pipeline, 'x');  // the buffer is for others now
    while (node.engine.finish()) CHECK_FALSE(client->is_reading());
    CHECK(client->sent() ==
          "+OK\r\n+PONG\r\n$1\r\n1\r\n-ERR unknown command 'FOO', with args beginning with: "
          "\r\n:2\r\n:3\r\n+OK\r\n");
}

TEST_CASE("when a session ends, what is under way is answered and nothing else begins") {
    local_node node;
    node.engine.is_slow = true;
    const auto client = connect(node);
    client->take("SET a 1\r\nPING\r\nSET a 2\r\n");
    client->end();
    while (node.engine.finish()) {
    }
    CHECK(client->sent() == "+OK\r\n");
}

TEST_CASE("a client that goes away during its command harms nobody") {
    local_node node;
    node.engine.is_slow = true;
    connect(node)->take("SET a 1\r\nSET a 2\r\n");
    CHECK(node.shared->clients == 1);  // the engine holds it
    node.engine.finish();
    node.engine.finish();
    CHECK(node.shared->clients == 0);
}

TEST_CASE("who has not given the password costs little and learns nothing") {
    local_node node;
    node.shared->password = "secret";
    const std::string refusal = "-NOAUTH Authentication required.\r\n";
    const auto client = connect(node);
    const auto reply_to = [&](const std::string& bytes) {
        client->sent().clear();
        client->take(bytes);
        return client->sent();
    };
    for (const char* const command :
         {"PING", "GET a", "SET a 1", "INFO", "KV STATUS", "COMMAND", "CLIENT ID"})
        CHECK(reply_to(std::string(command) + "\r\n") == refusal);
    CHECK(reply_to("HELLO 2\r\n").starts_with("-NOAUTH HELLO must"));
    CHECK(reply_to("AUTH wrong\r\n").starts_with("-WRONGPASS"));
    CHECK(reply_to("AUTH someone secret\r\n").starts_with("-WRONGPASS"));
    CHECK(reply_to("HELLO 2 AUTH default wrong\r\n").starts_with("-WRONGPASS"));
    CHECK(reply_to("PING\r\n") == refusal);
    CHECK(reply_to("AUTH secret\r\n") == "+OK\r\n");
    CHECK(reply_to(sent({"SET", "a", std::string(100'000, 'x')})) == "+OK\r\n");
    CHECK(reply_to("RESET\r\n") == "+RESET\r\n");
    CHECK(reply_to("PING\r\n") == refusal);
    CHECK(reply_to("HELLO 2 AUTH default secret\r\n").starts_with("*14\r\n"));
    CHECK(reply_to("RESET\r\n") == "+RESET\r\n");
    CHECK(reply_to("*2\r\n$4\r\nAUTH\r\n$100000\r\n") ==
          "-ERR Protocol error: unauthenticated bulk length\r\n");
    CHECK_FALSE(client->is_reading());
    const auto another = connect(node);
    another->take("*11\r\n");
    CHECK(another->sent() == "-ERR Protocol error: unauthenticated multibulk length\r\n");
}

TEST_CASE("answers take no more memory than said, whatever is asked") {
    constexpr std::size_t value = std::size_t{1} << 20;
    const local_node node;
    const auto client = connect(node);
    client->take(sent({"SET", "a", std::string(value, 'x')}));
    client->sent().clear();

    client->take("MGET" + repeated(" a", 1'000) + "\r\n");
    CHECK(client->sent().starts_with("-ERR response too large"));
    client->sent().clear();

    // One after another they all go.
    client->take(repeated("MGET" + repeated(" a", 40) + "\r\n", 4));
    CHECK(client->sent().size() == 4 * (5 + 40 * (value + 12)));
    CHECK(client->most_held() <= 2 * most_answer);
    client->sent().clear();
    client->take(repeated("GET a\r\n", 200));
    CHECK(client->sent().size() == 200 * (value + 12));
    CHECK(client->most_held() <= 2 * most_answer);
}

#if COTERIE_COUNTS_ALLOCATIONS
TEST_CASE("a client that says nothing takes little memory, whatever it has said") {
    const local_node node;
    connect(node)->take(sent({"SET", "a", std::string(1'000'000, 'x')}));
    std::shared_ptr<local_session> client;
    const auto taken = coterie::test::allocations_of([&] {
        client = connect(node);
        client->take(repeated("GET a\r\n", 10));
        client->take(repeated("PING\r\n", 1'000) + "MGET" + repeated(" b", 10'000) + "\r\n");
        client->take(sent({"ECHO", std::string(100'000, 'x')}));
        std::string().swap(client->sent());
    });
    CHECK(taken.live < 8'192);
}
#endif

TEST_CASE("a client that reads no replies is answered no more") {
    local_node node;
    const auto client = connect(node);
    client->take(sent({"SET", "a", std::string(100'000, 'x')}));
    client->sent().clear();
    client->reads_slowly = true;
    client->take(repeated("GET a\r\nPING\r\n", 1'000));
    CHECK(client->sent().size() < 2 * kv::enough_replies);
    CHECK_FALSE(client->is_reading());
    for (int i = 0; i < 1'000 && !client->is_reading(); ++i) client->go_on();
    CHECK(client->is_reading());
    CHECK(client->sent().size() == 1'000 * (100'000 + 11 + 7));
}

TEST_CASE("what a client has sent counts until it is answered or refused") {
    local_node node;
    node.engine.is_slow = true;
    const auto client = connect(node);
    const std::string value(50'000, 'x');
    const std::string command = sent({"SET", "a", value});
    // The beginning of a request, and its rest.
    const auto [begun, rest] =
        GENERATE_COPY(std::pair(command.substr(0, command.size() - 2), std::string("\r\n")),
                      std::pair("SET a " + value, std::string("x\r\n")),
                      std::pair("MULTI\r\n" + command + "*1\r\n$4\r\nEX", std::string("EC\r\n")));
    client->take(begun);
    CHECK(node.shared->held > value.size());
    client->sent().clear();
    SECTION("answered") {
        client->take(rest);
        CHECK(node.shared->held > value.size());
        node.engine.finish();
        CHECK(client->sent().ends_with("+OK\r\n"));
    }
    SECTION("refused") {
        client->refuse_unfinished("no room");
        CHECK(node.shared->held < kv::session::most_idle);
        client->take(rest + "EXISTS a\r\n");
        node.engine.finish();
        CHECK(client->sent().starts_with(begun.starts_with("MULTI") ? "-EXECABORT " : "-BUSY "));
        CHECK(client->sent().ends_with(" no room\r\n:0\r\n"));
    }
    CHECK(node.shared->held < kv::session::most_idle);
}

TEST_CASE("a client's name has a limit") {
    const local_node node;
    const auto client = connect(node);
    const std::string name(1'024, 'n');
    client->take(sent({"CLIENT", "SETNAME", name}) + sent({"CLIENT", "SETNAME", name + "n"}) +
                 sent({"HELLO", "2", "SETNAME", name + "n"}) + "CLIENT GETNAME\r\n");
    CHECK(client->sent() == "+OK\r\n" +
                                repeated("-ERR too long a name: at most 1024 bytes\r\n", 2) +
                                "$1024\r\n" + name + "\r\n");
}

TEST_CASE("after a refused SELECT no command reaches the keys, until SELECT 0 or RESET") {
    const local_node node;
    const auto client = connect(node);
    const auto reply_to = [&](const std::string& commands) {
        client->sent().clear();
        client->take(commands + "\r\n");
        return client->sent();
    };
    const std::string refusal =
        "-ERR SELECT was refused on this connection, and only database 0 exists; send SELECT 0 to "
        "use it\r\n";
    REQUIRE(reply_to("SET a 0") == "+OK\r\n");
    const std::string select = GENERATE("SELECT 1", "SELECT one", "MULTI\r\nSELECT 1\r\nEXEC");
    CHECK(reply_to(select + "\r\nSET a 1").ends_with(refusal));
    for (const char* const command : {"GET a", "DEL a", "SCAN 0"})
        CHECK(reply_to(command) == refusal);
    CHECK(reply_to("MULTI\r\nINCR a\r\nEXEC").starts_with("+OK\r\n" + refusal + "-EXECABORT "));
    CHECK(reply_to("PING") == "+PONG\r\n");
    const std::string way_out = GENERATE("SELECT 0", "RESET");
    CHECK(reply_to(way_out + "\r\nGET a").ends_with("\r\n$1\r\n0\r\n"));
}

TEST_CASE("a HELLO that is refused changes nothing") {
    local_node node;
    node.shared->password = "secret";
    const auto client = connect(node);
    for (const char* const hello :
         {"HELLO 3 SETNAME me", "HELLO 3 SETNAME me AUTH default wrong",
          "HELLO 3 AUTH default secret NOTHING", "HELLO 3 AUTH default secret SETNAME 'm e'"}) {
        INFO(hello);
        client->sent().clear();
        client->take(std::string(hello) +
                     "\r\nGET a\r\nAUTH secret\r\nCLIENT GETNAME\r\nRESET\r\n");
        CHECK(client->sent().ends_with(
            "-NOAUTH Authentication required.\r\n+OK\r\n$-1\r\n+RESET\r\n"));
    }
}

TEST_CASE("a transaction runs at EXEC, and its expiry times count from then") {
    local_node node;
    const auto client = connect(node), other = connect(node);
    client->take("MULTI\r\nSET a 1 PX 100\r\nPTTL a\r\n");
    other->take("EXISTS a\r\n");
    CHECK(other->sent() == ":0\r\n");
    node.engine.time += 500;
    client->take("EXEC\r\n");
    CHECK(client->sent() == "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:100\r\n");
}

TEST_CASE("a transaction does nothing if its connection ends before EXEC") {
    const local_node node;
    for (const char* const end : {"", "*x\r\nEXEC\r\n", "POST /\r\nEXEC\r\n"})
        connect(node)->take(std::string("MULTI\r\nSET a 1\r\n") + end);
    const auto client = connect(node);
    client->take("EXISTS a\r\n");
    CHECK(client->sent() == ":0\r\n");
}

TEST_CASE("a transaction that the cluster fails has one error, and its own commands do not run") {
    for (const char* const error : {"-CLUSTERDOWN no\r\n", "-BUSY no\r\n", "-TIMEOUT maybe\r\n"}) {
        local_node node;
        node.engine.error = error;
        const auto client = connect(node);
        client->take("MULTI\r\nCLIENT SETNAME me\r\nINCR a\r\nINCR b\r\n");
        client->sent().clear();
        client->take("EXEC\r\nCLIENT GETNAME\r\n");
        CHECK(client->sent() == std::string(error) + "$-1\r\n");
    }
}

TEST_CASE("replies of a slow engine get the RESP3 types of their own commands") {
    local_node node;
    node.engine.is_slow = true;
    const auto client = connect(node);
    client->take("HELLO 3\r\n");
    client->sent().clear();
    // So many reads take several calls of the engine.
    client->take(repeated("SMEMBERS s\r\nMGET a\r\nGET a\r\n", 50));
    while (node.engine.finish()) {
    }
    CHECK(client->sent() == repeated("~0\r\n*1\r\n_\r\n_\r\n", 50));
}

TEST_CASE("a pattern of SCAN has a limit, and its stars take no exponential time") {
    const local_node node;
    const auto client = connect(node);
    client->take(sent({"SET", std::string(2'000, 'a'), "1"}));
    client->take("SCAN 0 MATCH " + repeated("a*", 511) + "ab\r\n");
    client->take("SCAN 0 MATCH " + repeated("a*", 513) + "\r\n");
    CHECK(client->sent() ==
          "+OK\r\n*2\r\n$1\r\n0\r\n*0\r\n-ERR too long a pattern: at most 1024 bytes\r\n");
}
