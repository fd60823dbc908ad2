// SPDX-License-Identifier: BSL-1.0
#pragma once

// An HTTP proxy before etcd 3.4 that gives its errors the shapes of a later version. As other proxies do, it does not
// pass on "Connection: close".
//
// Source: runtime/errors.go and runtime/handler.go of grpc-gateway 1.16.0 (etcd 3.5) and 2.26.3 (etcd 3.6).

#include <httplib.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/http_transport.hpp>
#include <coterie/adapt/httplib_transport.hpp>
#include <coterie/core/callback.hpp>

namespace coterie::test {

class etcd_proxy {
public:
    /// `version` is "3.5" or "3.6". With "3.4", `address()` is that of etcd itself.
    etcd_proxy(std::string etcd, std::string version)
        : etcd_(std::move(etcd)), version_(std::move(version)), address_(etcd_) {
        if (version_ == "3.4") return;
        server_.new_task_queue = [] { return new httplib::ThreadPool(64); };
        server_.set_tcp_nodelay(true);
        server_.set_keep_alive_max_count(1);
        server_.Post(".*",
                     [this](const auto& request, auto& response) { serve(request, response); });
        address_ = "127.0.0.1:" + std::to_string(server_.bind_to_any_port("127.0.0.1"));
        thread_ = std::thread([this] { server_.listen_after_bind(); });
        while (!server_.is_running()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    etcd_proxy(const etcd_proxy&) = delete;
    etcd_proxy& operator=(const etcd_proxy&) = delete;
    ~etcd_proxy() {
        if (!thread_.joinable()) return;
        server_.stop();
        // A watch ends only when it is stopped, and one may still be connecting.
        const std::jthread stopper([this](const auto& token) {
            for (; !token.stop_requested();
                 std::this_thread::sleep_for(std::chrono::milliseconds(5))) {
                const std::lock_guard lock(mutex_);
                for (const auto& watch : watches_) watch->stop();
            }
        });
        thread_.join();
    }

    [[nodiscard]] const std::string& address() const noexcept { return address_; }

private:
    using json = nlohmann::json;

    [[nodiscard]] std::string reshaped(const std::string& line) const {
        const json all = json::parse(line, nullptr, false);
        if (!all.contains("error")) return line;
        const bool is_stream = all["error"].is_object();
        const json& old = is_stream ? all["error"] : all;
        const json& code = old[is_stream ? "grpc_code" : "code"];
        json error{{"code", code}, {"message", old["message"]}};
        if (version_ == "3.5" && is_stream)
            error = {{"grpc_code", code},
                     {"http_code", old["http_code"]},
                     {"message", old["message"]},
                     {"http_status", old["http_status"]}};
        else if (version_ == "3.5")
            error["error"] = old["message"];
        return (is_stream ? json{{"error", error}} : error).dump();
    }
    /// Calls `tell` for each line of etcd's response. Returns: its status.
    template <class Tell>
    int forward(adapt::httplib_transport& etcd, const adapt::http_message& request,
                Tell tell) const {
        std::string line;
        callback<bool(std::string_view)> take = [&](std::string_view part) {
            for (std::size_t end = part.find('\n'); end != part.npos; end = part.find('\n')) {
                if (!tell(reshaped(std::exchange(line, {}).append(part.substr(0, end))) + '\n'))
                    return false;
                part.remove_prefix(end + 1);
            }
            line += part;
            return true;
        };
        adapt::http_message result{.what = etcd.post(request, take)};
        if (!line.empty()) tell(reshaped(line));
        etcd.explain(result);
        return result.status == 0 ? 502 : result.status;
    }
    void serve(const httplib::Request& request, httplib::Response& response) {
        adapt::http_message m{.path = request.path, .text = request.body};
        for (const char* name : {"Authorization", "Grpc-Metadata-hasleader"})
            if (request.has_header(name))
                m.headers.emplace_back(name, request.get_header_value(name));
        const auto etcd = std::make_shared<adapt::httplib_transport>(etcd_, adapt::http_security{});
        if (m.path != "/v3/watch") {
            response.status = forward(*etcd, m, [&](const std::string& line) {
                return !response.body.append(line).empty();
            });
            return;
        }
        const std::lock_guard lock(mutex_);
        watches_.push_back(etcd);
        response.set_chunked_content_provider(
            "application/json", [this, etcd, m](std::size_t, httplib::DataSink& sink) {
                forward(*etcd, m, [&](const std::string& line) {
                    return sink.write(line.data(), line.size());
                });
                sink.done();
                return true;
            });
    }

    std::string etcd_;
    std::string version_;
    std::string address_;
    std::mutex mutex_;  // of watches_
    std::vector<std::shared_ptr<adapt::httplib_transport>> watches_;
    httplib::Server server_;
    std::thread thread_;
};

}  // namespace coterie::test
