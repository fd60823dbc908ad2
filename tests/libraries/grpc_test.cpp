// SPDX-License-Identifier: BSL-1.0

// with_retry against a real gRPC server. The backoff passes in a test_environment, so its length can be checked.

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/channel_arguments.h>
#include <grpcpp/support/status.h>

#include <coterie/adapt/grpc.hpp>
#include <coterie/core/test_environment.hpp>

#include "greeter.grpc.pb.h"
#include "greeter.pb.h"
#include "support/catch.hpp"
#include "support/first_policy.hpp"
#include "support/ports.hpp"

using namespace coterie;
using retry::stop_reason;

namespace {

/// Returns a client with a connection of its own, as another process has.
std::unique_ptr<greeter::Greeter::Stub> new_stub(int port) {
    grpc::ChannelArguments arguments;
    arguments.SetInt("grpc.use_local_subchannel_pool", 1);
    return greeter::Greeter::NewStub(grpc::CreateCustomChannel(
        "ipv4:127.0.0.1:" + std::to_string(port), grpc::InsecureChannelCredentials(), arguments));
}

/// A server whose handler the test gives, and a client of it.
struct scripted_greeter : greeter::Greeter::Service {
    using handler = std::function<grpc::Status(grpc::ServerContext&, greeter::Text&)>;

    explicit scripted_greeter(handler given, int port = 0) : respond(std::move(given)) {
        grpc::ServerBuilder builder;
        builder.AddListeningPort("127.0.0.1:" + std::to_string(port),
                                 grpc::InsecureServerCredentials(), &port);
        builder.RegisterService(this);
        server = builder.BuildAndStart();
        REQUIRE(port != 0);
        stub = new_stub(port);
    }

    grpc::Status Greet(grpc::ServerContext* context, const greeter::Text*,
                       greeter::Text* out) override {
        ++requests;
        return respond(*context, *out);
    }

    grpc::StatusCode call(const retry::retry_policy<>& policy) {
        greeter::Text response;
        const auto rpc = [&](grpc::ClientContext& context) {
            return stub->Greet(&context, {}, &response);
        };
        return adapt::with_retry(env, policy, adapt::grpc_call(rpc), {.report = &report})
            .error_code();
    }

    handler respond;
    std::atomic<int> requests = 0;
    test_environment env{1};
    retry::call_report report;
    std::unique_ptr<grpc::Server> server;
    std::unique_ptr<greeter::Greeter::Stub> stub;
};

scripted_greeter::handler failing(grpc::StatusCode code, const char* pushback = nullptr) {
    return [=](grpc::ServerContext& context, greeter::Text&) {
        if (pushback != nullptr) context.AddTrailingMetadata("grpc-retry-pushback-ms", pushback);
        return grpc::Status(code, "");
    };
}

grpc::Status hang(grpc::ServerContext& context, greeter::Text&) {
    while (!context.IsCancelled()) std::this_thread::sleep_for(std::chrono::milliseconds(5));
    return {grpc::DEADLINE_EXCEEDED, ""};
}

}  // namespace

TEST_CASE("a code that rejects the request is never retried") {
    const auto code = GENERATE(grpc::INVALID_ARGUMENT, grpc::NOT_FOUND, grpc::ALREADY_EXISTS,
                               grpc::PERMISSION_DENIED, grpc::FAILED_PRECONDITION, grpc::ABORTED,
                               grpc::OUT_OF_RANGE, grpc::UNIMPLEMENTED, grpc::UNAUTHENTICATED);
    scripted_greeter s(failing(code, "1"));
    CHECK(s.call({.is_idempotent = true}) == code);
    CHECK(s.requests == 1);
    CHECK_FALSE(s.report.may_be_done);
}

TEST_CASE("a code that can follow the work is retried only for an idempotent call") {
    const auto code =
        GENERATE(grpc::CANCELLED, grpc::UNKNOWN, grpc::DEADLINE_EXCEEDED, grpc::RESOURCE_EXHAUSTED,
                 grpc::INTERNAL, grpc::UNAVAILABLE, grpc::DATA_LOSS);
    scripted_greeter s(failing(code));
    CHECK(s.call({}) == code);
    CHECK(s.requests == 1);
    CHECK(s.report.may_be_done);
    CHECK(s.call({.is_idempotent = true}) == code);
    CHECK(s.requests == 1 + 4);
}

TEST_CASE("a plain function that is cancelled is not retried, and may have taken effect") {
    retry::call_report report;
    const auto cancelled = [] { return grpc::Status::CANCELLED; };
    CHECK_FALSE(adapt::with_retry({.is_idempotent = true}, cancelled, {.report = &report}).ok());
    CHECK(report.attempts == 1);
    CHECK(report.may_be_done);
}

TEST_CASE("a response beyond the client's limit does not repeat the work") {
    scripted_greeter s([](grpc::ServerContext&, greeter::Text& out) {
        out.set_text(std::string(5'000'000, 'x'));
        return grpc::Status::OK;
    });
    CHECK(s.call({}) == grpc::RESOURCE_EXHAUSTED);
    CHECK(s.requests == 1);
    CHECK(s.report.may_be_done);
}

TEST_CASE("a server that stops in the middle of a call leaves its outcome unknown") {
    scripted_greeter s(hang);
    const std::jthread stopper([&] {
        while (s.requests == 0) std::this_thread::sleep_for(std::chrono::milliseconds(5));
        s.server->Shutdown(std::chrono::system_clock::now());
    });
    CHECK(s.call({}) != grpc::OK);
    CHECK(s.report.attempts == 1);
    CHECK(s.report.may_be_done);
}

TEST_CASE("a retry waits for the pushback") {
    scripted_greeter s(failing(grpc::RESOURCE_EXHAUSTED, "7000"));
    CHECK(s.call({.retry_after_spread = 0}) == grpc::RESOURCE_EXHAUSTED);
    CHECK(s.requests == 4);
    CHECK(s.env.elapsed() == std::chrono::seconds(3 * 7));
    CHECK_FALSE(s.report.may_be_done);
}

TEST_CASE("with one class for all errors, a pushback still shows that nothing was done") {
    const bool has_pushback = GENERATE(false, true);
    scripted_greeter s(failing(grpc::UNAVAILABLE, has_pushback ? "1" : nullptr));
    greeter::Text response;
    const auto rpc = [&](grpc::ClientContext& context) {
        return s.stub->Greet(&context, {}, &response);
    };
    CHECK_FALSE(adapt::with_retry(s.env, {}, adapt::grpc_call(rpc), retry::error_class::transient,
                                  {.report = &s.report})
                    .ok());
    CHECK(s.requests == 4);
    CHECK(s.report.may_be_done == !has_pushback);
}

TEST_CASE("a pushback applies to its own attempt alone") {
    scripted_greeter s([&s](grpc::ServerContext& context, greeter::Text& out) {
        return failing(grpc::UNAVAILABLE, s.requests == 1 ? "1" : nullptr)(context, out);
    });
    CHECK(s.call({}) == grpc::UNAVAILABLE);
    CHECK(s.requests == 2);
    CHECK(s.report.retry_after == std::nullopt);
}

TEST_CASE("a pushback that is negative, malformed or too long ends the call") {
    for (const char* pushback : {"-1", "soon", "86400000"}) {
        INFO(pushback);
        scripted_greeter s(failing(grpc::UNAVAILABLE, pushback));
        CHECK(s.call({.is_idempotent = true}) == grpc::UNAVAILABLE);
        CHECK(s.requests == 1);
        CHECK(s.report.reason == stop_reason::pushback);
    }
}

TEST_CASE("the server gets the remaining time as its deadline") {
    std::atomic<std::chrono::hours> left;
    scripted_greeter s([&](grpc::ServerContext& context, greeter::Text& out) {
        left = std::chrono::round<std::chrono::hours>(context.deadline() -
                                                      std::chrono::system_clock::now());
        return failing(grpc::UNAVAILABLE, "3600000")(context, out);
    });
    s.call({.retry_after_spread = 0, .total_time = std::chrono::hours(10)});
    CHECK(left.load().count() == 10 - 3);
}

TEST_CASE("the total time ends an attempt that hangs") {
    scripted_greeter s(hang);
    CHECK(s.call({.total_time = std::chrono::milliseconds(100)}) == grpc::DEADLINE_EXCEEDED);
    CHECK(s.report.may_be_done);
    CHECK(s.call({.is_idempotent = true, .attempt_timeout = std::chrono::milliseconds(50)}) ==
          grpc::DEADLINE_EXCEEDED);
    CHECK(s.report.attempts == 4);
    CHECK(s.call({.total_time = std::chrono::seconds(0)}) == grpc::DEADLINE_EXCEEDED);
    CHECK(s.report.attempts == 0);
}

TEST_CASE("a plain function may return a grpc::Status") {
    const auto third = [](retry::attempt a) {
        return grpc::Status(a.number < 3 ? grpc::UNAVAILABLE : grpc::OK, "");
    };
    CHECK(adapt::with_retry(test_environment(1), {.is_idempotent = true}, third).ok());
    CHECK_FALSE(adapt::with_retry(test_environment(1), {}, third).ok());
}

TEST_CASE("the first policy of a page outlasts the restart of a gRPC server") {
    const retry::retry_policy<> policy =
        test::first_policy_of(GENERATE(from_range(test::pages_with_a_first_policy)));
    const int port = test::reserve_port();
    const int successes = test::successes_after_restart(
        [&](const auto& env) {
            const auto stub = new_stub(port);
            greeter::Text response;
            const auto rpc = [&](grpc::ClientContext& context) {
                return stub->Greet(&context, {}, &response);
            };
            return adapt::with_retry(env, policy, adapt::grpc_call(rpc)).ok();
        },
        [&] { return std::make_unique<scripted_greeter>(failing(grpc::OK), port); });
    CHECK(successes >= 99);
}

TEST_CASE("a write that waits for its server ends at the total time, or runs once") {
    const int port = test::reserve_port();
    const auto write = [port](std::chrono::milliseconds total_time) {
        const auto stub = new_stub(port);
        greeter::Text response;
        const auto rpc = [&](grpc::ClientContext& context) {
            context.set_wait_for_ready(true);
            return stub->Greet(&context, {}, &response);
        };
        return adapt::with_retry({.total_time = total_time}, adapt::grpc_call(rpc)).error_code();
    };
    auto patient = std::async(std::launch::async, write, std::chrono::minutes(10));
    CHECK(write(std::chrono::milliseconds(300)) == grpc::DEADLINE_EXCEEDED);

    const scripted_greeter s(failing(grpc::OK), port);
    CHECK(patient.get() == grpc::OK);
    CHECK(s.requests == 1);
}
