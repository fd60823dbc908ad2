// SPDX-License-Identifier: BSL-1.0

// An HTTP service that books each payment once, however often the client retries and whenever the server is killed.
//
//   payments --folder data --port 8080
//   curl -H 'Idempotency-Key: order-17' -d '25 EUR' http://127.0.0.1:8080/payments

#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <ios>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>

#include <fmt/format.h>
#include <httplib.h>
#include <CLI/App.hpp>
#include <CLI/CLI.hpp>  // IWYU pragma: keep

#include <coterie/adapt/posix_files.hpp>
#include <coterie/adapt/sqlite_idempotency_table.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>

#include "common/help.hpp"
#include "common/program.hpp"
#include "common/text_input.hpp"
#include "payments/keys.hpp"

namespace {

using namespace coterie;

// This is the effect that must not happen twice: a line in the ledger, which is also the response.
std::string book(const std::string& ledger, const std::string& key, const std::string& other_key,
                 const std::string& payment, adapt::call_claim claim) {
    const std::string booking = fmt::format("{:?} {:?}", key, payment);
    std::string receipt;
    if (claim.is_rerun) {
        // An earlier run ended without a response, perhaps after it had booked the payment.
        const std::string other_booking = fmt::format("{:?} {:?}", other_key, payment);
        std::ifstream booked(ledger);
        for (std::string line; std::getline(booked, line);) {
            const std::string entry = line.substr(line.find(' ') + 1);
            if (entry == booking || (entry == other_booking && receipt.empty()))
                receipt = line + '\n';
        }
    }
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> out(std::fopen(ledger.c_str(), "a"),
                                                              std::fclose);
    if (!out) throw std::runtime_error("cannot open the ledger");
    if (receipt.empty()) {
        receipt = fmt::format("{} {}\n", claim.token, booking);
        fmt::print(out.get(), "{}", receipt);
    }
    // The effect must be durable before its response is.
    if (std::fflush(out.get()) != 0 || ::fsync(::fileno(out.get())) != 0)
        throw std::runtime_error("cannot write the ledger");
    return receipt;
}

bool has_booking(const std::string& ledger, const std::string& key) {
    const std::string start = fmt::format("{:?} ", key);
    std::ifstream booked(ledger);
    for (std::string line; std::getline(booked, line);)
        if (line.substr(line.find(' ') + 1).starts_with(start)) return true;
    return false;
}

using call_table = adapt::sqlite_idempotency_table<std::string>;
using outcome = expected<std::string, adapt::sqlite_call_error>;

// A payment takes both spellings of its key in the table. So a retry finds it by either, also if release 0.3.0, which
// knows only the spelling that it is sent, has booked the payment or gets the retry.
outcome book_once(call_table& calls, const std::string& ledger, const std::string& key,
                  const std::string& payment) {
    // Release 0.3.0 took malformed keys, and their retries must still get the receipt.
    if (!payments::is_well_formed(key) && !has_booking(ledger, key))
        return unexpected(adapt::sqlite_call_error{adapt::sqlite_call_errc::bad_key, {}});
    const auto result = calls.run(key, payment, [&](adapt::call_claim claim) -> outcome {
        const std::optional<std::string> other_key = payments::other_spelling(key);
        if (!other_key.has_value()) return book(ledger, key, key, payment, claim);
        return calls.run(*other_key, payment, [&](adapt::call_claim other_claim) {
            claim.is_rerun = claim.is_rerun || other_claim.is_rerun;
            return book(ledger, key, *other_key, payment, claim);
        });
    });
    if (!result.has_value()) return unexpected(result.error());
    return *result;
}

int http_status(adapt::sqlite_call_errc code) {
    switch (code) {
        case adapt::sqlite_call_errc::in_progress: return 409;
        case adapt::sqlite_call_errc::mismatch: return 422;
        case adapt::sqlite_call_errc::unreadable_response: return 500;
        default: return 503;
    }
}

// Returns the Idempotency-Key as it was sent, or "" if the request has none or has different ones.
std::string sent_key(const httplib::Request& request) {
    // Older versions of cpp-httplib decode "%00" in a header, and get_header_value() would end the key there.
    const auto [first, last] = request.headers.equal_range("Idempotency-Key");
    for (auto header = first; header != last; ++header)
        if (header->second != first->second) return "";
    return first == last ? "" : first->second;
}

void refuse(httplib::Response& response, int status, const char* expected) {
    response.status = status;
    response.set_content(fmt::format("expected {}\n", expected), "text/plain");
}

void handle(call_table& calls, const std::string& ledger, const httplib::Request& request,
            httplib::Response& response) try {
    // Only the body is booked, and compared with that of a retry. So no part of a payment may be anywhere else.
    // cpp-httplib moves the fields of a multipart form out of the body.
    if (examples::lower_case(request.get_header_value("Content-Type")).starts_with("multipart/"))
        return refuse(response, 415, "the payment as the whole body, and no multipart form");
    if (request.target.contains('?'))
        return refuse(response, 400, "the payment in the body, and no query string");
    if (request.body.empty()) return refuse(response, 400, "a payment in the body");

    const outcome receipt = book_once(calls, ledger, sent_key(request), request.body);
    if (!receipt.has_value() && receipt.error().code == adapt::sqlite_call_errc::bad_key)
        return refuse(response, 400,
                      "one Idempotency-Key of up to 1024 bytes, as order-17 or \"order-17\"");
    response.status = receipt.has_value() ? 201 : http_status(receipt.error().code);
    response.set_content(receipt.has_value() ? *receipt : describe(receipt.error().code),
                         "text/plain");
    if (response.status >= 500) examples::report_error("payments", to_string(receipt.error()));
} catch (const std::runtime_error& error) {
    response.status = 503;  // No response is stored, so a retry runs the work again.
    examples::report_error("payments", error.what());
}

int run(int argc, char** argv) {
    CLI::App app{"", "payments"};
    examples::set_help_text(
        app,
        {.summary = "Runs an HTTP service that uses idempotency keys to book each payment once.",
         .details = "A retry with the same Idempotency-Key header gets the stored response, also "
                    "after a crash of the server.\n"
                    "The key may be in quotes, as a string of RFC 8941 without parameters. Avoid % "
                    "in keys, because older versions of cpp-httplib, such as 0.11, take a%41 and "
                    "aA for one key.\n"
                    "The payment is the body of POST /payments. A multipart form gets status 415. "
                    "An empty body, a query string, and a missing, malformed or contradictory key "
                    "get 400. A URL-encoded body above 8 KiB gets 413, so give a large payment "
                    "another Content-Type.\n"
                    "Back up and restore the folder as a whole. The server refuses a ledger "
                    "without its calls.sqlite.\n"
                    "The example leaves the server running in the background.",
         .example =
             "payments --folder payments.data --port 8080 &\n"
             "sleep 1\n"
             "curl -H 'Idempotency-Key: order-17' -d '25 EUR' http://127.0.0.1:8080/payments"});
    std::string folder;
    int port = 8080;
    app.add_option("--folder", folder, "directory for the idempotency keys and the ledger")
        ->required();
    app.add_option("--port", port, "TCP port on 127.0.0.1, where 0 picks a free one")
        ->capture_default_str()
        ->check(CLI::Range(0, 65535).description(examples::in_help("0 to 65535")));
    if (const auto status = examples::parse(app, argc, argv)) return *status;

    ::umask(::umask(0777) | 027);  // Other users must not read the payments.
    std::filesystem::create_directories(folder);
    const std::string ledger = folder + "/ledger";
    adapt::posix_files::close_to_others(ledger);
    std::ofstream(ledger, std::ios::app)
        .close();  // SQLite then syncs the folder, with this name in it.
    const std::string table = folder + "/calls.sqlite";
    // A new table knows no key, so each retry of a payment in the ledger would be booked again.
    if (!std::filesystem::exists(table) && std::filesystem::file_size(ledger) > 0)
        return examples::report_error(
            "payments",
            table + " is missing, but the ledger has payments; restore the whole folder", 1);
    auto calls = call_table::open(table);
    if (!calls.has_value()) return examples::report_error("payments", to_string(calls.error()), 1);

    httplib::Server server;
    // The default is SO_REUSEPORT, which lets a second server share the port and book a retry again.
    // SO_REUSEADDR only lets a restart bind while old connections linger.
    server.set_socket_options([](auto socket) {
        const int yes = 1;
        // NOLINTNEXTLINE(misc-include-cleaner): <sys/socket.h> has these
        ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
    });
    server.Post("/payments", [&](const httplib::Request& request, httplib::Response& response) {
        handle(*calls, ledger, request, response);
    });

    if (port == 0) {
        port = server.bind_to_any_port("127.0.0.1");
    } else if (!server.bind_to_port("127.0.0.1", port)) {
        port = -1;
    }
    if (port < 0)
        return examples::report_error(
            "payments",
            "cannot listen on that port; stop the program that has it, or pass another --port", 1);
    fmt::print("listening on http://127.0.0.1:{}/payments\n", port);
    std::fflush(stdout);
    return server.listen_after_bind() ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("payments", run, argc, argv); }
