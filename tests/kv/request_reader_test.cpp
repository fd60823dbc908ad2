// SPDX-License-Identifier: BSL-1.0
#include "kv/server/request_reader.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "support/catch.hpp"

namespace {

/// What the reader makes of some bytes that come in pieces.
std::vector<kv::request> read_all(std::string_view text, std::size_t piece,
                                  const kv::request_limits& limits = {}, bool is_trusted = true) {
    kv::request_reader reader(limits);
    reader.set_trusted(is_trusted);
    std::vector<kv::request> all;
    for (; !text.empty(); text.remove_prefix(std::min(piece, text.size()))) {
        std::string_view bytes = text.substr(0, piece);
        while (const kv::request* const r = reader.next(bytes)) all.push_back(*r);
    }
    return all;
}

}  // namespace

TEST_CASE("commands are the same, however their bytes come") {
    const std::string_view text =
        "*2\r\n$3\r\nGET\r\n$1\r\na\r\nPING 'a "
        "b'\r\n\r\n*1\r\n$4\r\nPING\r\n*0\r\n*1\r\n$0\r\n\r\n";
    for (const std::size_t piece : {std::size_t{1}, std::size_t{2}, std::size_t{7}, text.size()}) {
        const auto all = read_all(text, piece);
        REQUIRE(all.size() == 4);
        CHECK(all[0].command == kv::words{"GET", "a"});
        CHECK(all[1].command == kv::words{"PING", "a b"});
        CHECK(all[2].command == kv::words{"PING"});
        CHECK(all[3].command == kv::words{""});
    }
}

TEST_CASE("what is too large is refused, and the next command is read") {
    const kv::request_limits limits{
        .max_bulk = 10, .max_words = 3, .max_command = 150, .max_line = 20};
    for (const std::size_t piece : {std::size_t{1}, std::size_t{3}, std::size_t{1'000}}) {
        const auto all = read_all(
            "*1\r\n$11\r\n01234567890\r\n"
            "*4\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n$1\r\nd\r\n"
            "*1\r\n$10\r\n0123456789\r\n",
            piece, limits);
        REQUIRE(all.size() == 3);
        CHECK(all[0].error == "ERR too large a word: at most 10 bytes");
        CHECK(all[1].error == "ERR too many arguments: at most 3");
        CHECK(all[2].command == kv::words{"0123456789"});
        for (const auto& [line, error] :
             {std::pair{"PING 01234567890123456789\r\n", "too big inline request"},
              {"*000000000000000000000001\r\n", "too big mbulk count string"},
              {"*1\r\n$000000000000000000000001\r\n", "too big bulk count string"}}) {
            const auto last = read_all(line + std::string("PING\r\n"), piece, limits);
            REQUIRE(last.size() == 1);
            CHECK(last[0].is_last);
            CHECK(last[0].error == std::string("ERR Protocol error: ") + error);
        }
    }
    const auto all =
        read_all("*3\r\n$10\r\n0123456789\r\n$10\r\n0123456789\r\n$10\r\n0123456789\r\nPING\r\n", 5,
                 {.max_command = 100});
    REQUIRE(all.size() == 2);
    CHECK(all[0].error == "ERR too large a command: at most 100 bytes");
}
