// SPDX-License-Identifier: BSL-1.0
#include "kv/load/load_target.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "kv/admin/client.hpp"
#include "kv/engines/operation.hpp"
#include "kv/load/load_call.hpp"

namespace kv {

namespace {

constexpr char filler = '.';

class kv_target final : public load_target {
public:
    kv_target(load_target_options options, std::size_t client)
        : options_(std::move(options)), at_(client % options_.nodes.size()) {}

    load_answer call(const load_call& c) override {
        if (!node_.has_value()) {
            auto connected =
                client::connect(options_.nodes[at_], options_.timeout, options_.password);
            if (!connected.has_value()) {
                turn_to_next();
                return {.outcome = load_outcome::not_done, .error = "no connection"};
            }
            node_ = *std::move(connected);
        }
        auto a = node_->call(command_of(c));
        if (!a.has_value()) {
            turn_to_next();
            return {.outcome = load_outcome::unknown, .error = "connection lost"};
        }
        if (a->what == answer::kind::error) return failed(a->text);
        load_answer done;
        if (a->what == answer::kind::number) done.number = a->number;
        if (a->what == answer::kind::text) done.text = unfilled(std::move(a->text));
        return done;
    }

private:
    void turn_to_next() {
        node_.reset();
        at_ = (at_ + 1) % options_.nodes.size();
    }

    load_answer failed(const std::string& text) {
        load_answer a{.outcome = load_outcome::not_done, .error = text};
        if (text.starts_with("TIMEOUT ")) a.outcome = load_outcome::unknown;
        if (text.starts_with("TIMEOUT ") || text.starts_with("CLUSTERDOWN "))
            turn_to_next();
        else
            a.is_permanent = !text.starts_with("BUSY ");
        return a;
    }

    [[nodiscard]] words command_of(const load_call& c) const {
        const std::string key = key_of(options_.prefix, c.type, c.key);
        const std::string value = text_of(c.value, options_.value_size);
        switch (c.what) {
            case load_action::read:
                if (c.type == load_type::set) return {"SISMEMBER", key, value};
                return {"GET", key};
            case load_action::write:
                if (options_.has_stamps) return {"KV", "SET", key, value};
                return {"SET", key, value};
            case load_action::write_if_absent: return {"SET", key, value, "NX"};
            case load_action::erase: return {"DEL", key};
            case load_action::increment: return {"INCR", key};
            case load_action::insert: return {"SADD", key, value};
            case load_action::remove: break;
        }
        return {"SREM", key, value};
    }

    load_target_options options_;
    std::size_t at_;
    std::optional<client> node_;
};

}  // namespace

std::unique_ptr<load_target> make_kv_target(const load_target_options& options,
                                            std::size_t client) {
    return std::make_unique<kv_target>(options, client);
}

std::string key_of(const std::string& prefix, load_type type, std::size_t key) {
    return prefix + ':' + load_type_names[static_cast<std::size_t>(type)] + ':' +
           std::to_string(key);
}

std::string text_of(std::uint64_t value, std::size_t size) {
    std::string text = std::to_string(value);
    text.resize(std::max(size, text.size()), filler);
    return text;
}

std::string unfilled(std::string text) {
    text.erase(std::min(text.find(filler), text.size()));
    return text;
}

}  // namespace kv
