// SPDX-License-Identifier: BSL-1.0

// The same load on etcd, by the gateway that takes JSON (etcd.io/docs/v3.4/dev-guide/api_grpc_gateway): texts alone. It is
// compiled where cpp-httplib is installed.

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <httplib.h>
#include <sodium.h>
#include <nlohmann/json.hpp>

#include <coterie/adapt/detail/etcd/http_address.hpp>
#include <coterie/adapt/detail/names/address_text.hpp>

#include "common/sockets/resolve.hpp"
#include "kv/load/load_call.hpp"
#include "kv/load/load_target.hpp"

namespace kv {

namespace {

using nlohmann::json;

constexpr int base64 = sodium_base64_VARIANT_ORIGINAL;

std::string to_base64(std::string_view bytes) {
    std::string text(sodium_base64_encoded_len(bytes.size(), base64), '\0');
    sodium_bin2base64(text.data(), text.size(),
                      reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), base64);
    text.pop_back();  // the null at its end
    return text;
}

/// Returns: as much as is base64.
std::string from_base64(std::string_view text) {
    std::string bytes(text.size(), '\0');
    std::size_t size = 0;
    if (sodium_base642bin(reinterpret_cast<unsigned char*>(bytes.data()), bytes.size(), text.data(),
                          text.size(), nullptr, &size, nullptr, base64) != 0)
        size = 0;
    bytes.resize(size);
    return bytes;
}

/// Returns the "host:port" of a URL.
std::string name_in(const std::string& url) {
    return coterie::adapt::detail::http_address::parse(url).name();
}

class etcd_target final : public load_target {
public:
    etcd_target(load_target_options options, std::size_t client)
        : options_(std::move(options)), at_(client % options_.nodes.size()) {}

    load_answer call(const load_call& c) override {
        if (!node_.has_value() && !connect()) {
            turn_to_next();
            return {.outcome = load_outcome::not_done, .error = "no connection"};
        }
        json request{{"key", to_base64(key_of(options_.prefix, c.type, c.key))}};
        const bool reads = c.what == load_action::read;
        if (!reads) request["value"] = to_base64(text_of(c.value, options_.value_size));
        const httplib::Result result =
            node_->Post(reads ? "/v3/kv/range" : "/v3/kv/put", request.dump(), "application/json");
        if (!result) {
            turn_to_next();
            if (result.error() == httplib::Error::Connection ||
                result.error() == httplib::Error::ConnectionTimeout)
                return {.outcome = load_outcome::not_done, .error = "no connection"};
            return {.outcome = load_outcome::unknown, .error = "connection lost"};
        }
        const json answer = json::parse(result->body, nullptr, false);
        if (result->status != 200 || !answer.is_object()) return failed(*result, answer);
        load_answer done;
        if (reads && answer.contains("kvs"))
            done.text = unfilled(from_base64(answer["kvs"].at(0).value("value", "")));
        return done;
    }

private:
    /// Returns false if the name has no address.
    bool connect() {
        using coterie::adapt::detail::split_address;
        const std::string name = name_in(options_.nodes[at_]);
        const auto addresses = examples::resolve(name);
        if (addresses.empty()) return false;
        address_ = addresses.front();
        node_.emplace(options_.nodes[at_]);
        node_->set_hostname_addr_map({{split_address(name)->host, split_address(address_)->host}});
        node_->set_keep_alive(true);
        node_->set_tcp_nodelay(true);
        node_->set_connection_timeout(options_.timeout);
        node_->set_read_timeout(options_.timeout);
        return true;
    }

    void turn_to_next() {
        examples::demote(name_in(options_.nodes[at_]), address_);
        node_.reset();
        at_ = (at_ + 1) % options_.nodes.size();
    }

    /// Nobody knows what an error says of a write, but for a request that etcd does not understand.
    load_answer failed(const httplib::Response& response, const json& answer) {
        const bool is_permanent = response.status >= 400 && response.status < 500;
        if (!is_permanent) turn_to_next();
        const std::string why = answer.is_object() ? answer.value("error", "") : "";
        return {.outcome = is_permanent ? load_outcome::not_done : load_outcome::unknown,
                .error = "HTTP " + std::to_string(response.status) + " " + why,
                .is_permanent = is_permanent};
    }

    load_target_options options_;
    std::size_t at_;
    std::string address_;  // of `node_`
    std::optional<httplib::Client> node_;
};

}  // namespace

std::unique_ptr<load_target> make_etcd_target(const load_target_options& options,
                                              std::size_t client) {
    return std::make_unique<etcd_target>(options, client);
}

}  // namespace kv
