// SPDX-License-Identifier: BSL-1.0
#include "common/json_object.hpp"

#include <cstddef>
#include <functional>
#include <istream>
#include <streambuf>
#include <string>
#include <utility>

#include <nlohmann/json.hpp>
#include <nlohmann/json_fwd.hpp>

#include "common/table_row.hpp"

namespace examples {
namespace {

/// A stream without a buffer, so that the parser takes no byte that it does not need.
class unbuffered_bytes final : public std::streambuf {
public:
    explicit unbuffered_bytes(const std::function<int()>& next_byte) : next_byte_(&next_byte) {}

private:
    int_type uflow() override { return (*next_byte_)(); }

    const std::function<int()>* next_byte_;
};

/// Collects the outermost members from the parser's events. A parsed document would round long numbers, and would
/// drop a member whose name is repeated.
class member_collector final : public nlohmann::json::json_sax_t {
public:
    table_row row;

    bool null() override { return add_cell("null"); }
    bool boolean(bool value) override { return add_cell(value ? "true" : "false"); }
    bool number_integer(number_integer_t value) override { return add_cell(std::to_string(value)); }
    bool number_unsigned(number_unsigned_t value) override {
        return add_cell(std::to_string(value));
    }
    bool number_float(number_float_t, const string_t& digits) override { return add_cell(digits); }
    bool string(string_t& value) override { return add_cell(std::move(value)); }
    bool binary(binary_t&) override { return false; }
    bool start_object(std::size_t) override { return enter("{...}"); }
    bool end_object() override { return leave(); }
    bool start_array(std::size_t) override { return enter("[...]"); }
    bool end_array() override { return leave(); }

    bool key(string_t& name) override {
        if (depth_ == 1) row.names.push_back(std::move(name));
        return true;
    }

    bool parse_error(std::size_t, const std::string&,
                     const nlohmann::json::exception& why) override {
        // The parser's position counts from the start of the object, so only its reason is kept.
        const std::string message = why.what();
        const std::size_t dash = message.find(" - ");
        const std::size_t start = dash != message.npos ? dash + 3 : message.find(' ') + 1;
        row.error = "invalid JSON: " + message.substr(start, message.find("; last read") - start);
        return false;
    }

private:
    bool add_cell(std::string value) {
        if (depth_ == 1) row.cells.push_back(std::move(value));
        return true;
    }

    bool enter(const char* placeholder) {
        add_cell(placeholder);
        ++depth_;
        return true;
    }

    bool leave() {
        --depth_;
        return true;
    }

    std::size_t depth_ = 0;
};

}  // namespace

table_row read_json_object(const std::function<int()>& next_byte) {
    unbuffered_bytes bytes(next_byte);
    std::istream stream(&bytes);
    member_collector members;
    const bool is_valid = nlohmann::json::sax_parse(
        stream, &members, nlohmann::json::input_format_t::json, /*strict=*/false);
    members.row.kind = is_valid ? row_kind::json_object : row_kind::invalid_json;
    return std::move(members.row);
}

}  // namespace examples
