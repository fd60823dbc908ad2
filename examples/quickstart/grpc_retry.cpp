// SPDX-License-Identifier: BSL-1.0
// A gRPC read and a write, each with a time limit, which survive a restart of their
// server. Link coterie::grpc and the code of greeter.proto. docs/retry.md has the rest.
#include <chrono>
#include <cstdio>
#include <future>
#include <memory>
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
#include <grpcpp/support/status.h>

#include <coterie/adapt/grpc.hpp>
#include <coterie/retry/ratio_budget.hpp>

#include "greeter.grpc.pb.h"
#include "greeter.pb.h"

using namespace coterie;
using greeter::Greeter;
using greeter::Text;

// A read may be sent twice. Without is_idempotent, UNAVAILABLE would end the call.
constexpr retry::retry_policy<> patient{
    .backoff = {.cap = std::chrono::seconds(2)},
    .max_attempts = retry::unlimited_attempts,
    .is_idempotent = true,
    .total_time = std::chrono::seconds(30),
    .attempt_timeout = std::chrono::seconds(2),
};

bool greet(Greeter::Stub& stub, retry::ratio_budget& budget, const char* name) {
    Text request;
    request.set_text(name);
    Text response;

    const grpc::Status status =
        adapt::with_retry(patient, adapt::grpc_call([&](grpc::ClientContext& context) {
                              return stub.Greet(&context, request, &response);
                          }),
                          adapt::retry_options{.budget = budget});

    std::puts(status.ok() ? response.text().c_str() : status.error_message().c_str());
    return status.ok();
}

// A write must not be sent twice, so it waits for the server and is not retried.
// Only total_time ends that wait.
bool greet_once(Greeter::Stub& stub, const char* name) {
    Text request;
    request.set_text(name);
    Text response;

    const auto rpc = [&](grpc::ClientContext& context) {
        context.set_wait_for_ready(true);
        return stub.Greet(&context, request, &response);
    };
    const grpc::Status status = adapt::with_retry(
        {.total_time = std::chrono::seconds(30)}, adapt::grpc_call(rpc));

    std::puts(status.ok() ? response.text().c_str() : status.error_message().c_str());
    return status.ok();
}

// This stands for your server. Port 0 picks a free one.
class server : public Greeter::Service {
public:
    explicit server(const std::string& address) {
        grpc::ServerBuilder builder;
        builder.AddListeningPort(address, grpc::InsecureServerCredentials(), &port_);
        builder.RegisterService(this);
        running_ = builder.BuildAndStart();
    }

    std::string address() const {
        return "127.0.0.1:" + std::to_string(port_);
    }

    grpc::Status Greet(grpc::ServerContext*, const Text* name,
                       Text* greeting) override {
        greeting->set_text("hello, " + name->text());
        return grpc::Status::OK;
    }

private:
    int port_ = 0;
    std::unique_ptr<grpc::Server> running_;
};

int main() {
    auto first = std::make_unique<server>("127.0.0.1:0");
    const std::string address = first->address();
    Greeter::Stub stub(
        grpc::CreateChannel(address, grpc::InsecureChannelCredentials()));

    // All calls to one service share the budget.
    retry::ratio_budget budget;
    if (!greet(stub, budget, "world")) {
        return 1;
    }

    const auto restart = [&address](std::unique_ptr<server> running) {
        std::puts("the server is down for a second");
        running.reset();
        return std::async(std::launch::async, [&address] {
            std::this_thread::sleep_for(std::chrono::seconds(1));
            return std::make_unique<server>(address);
        });
    };
    auto second = restart(std::move(first));
    if (!greet(stub, budget, "again")) {
        return 1;
    }
    const auto third = restart(second.get());
    const bool has_survived = greet_once(stub, "once");
    third.wait();
    return has_survived ? 0 : 1;
}
