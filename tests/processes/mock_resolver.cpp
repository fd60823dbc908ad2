// SPDX-License-Identifier: BSL-1.0

// A getaddrinfo for LD_PRELOAD, which mock_network.py controls. It never asks a name server.
//
// Each line of the file $COTERIE_TEST_ZONE has a name, the milliseconds that its lookup takes, and its addresses. A name
// without addresses fails as in an outage of DNS.

#include <dlfcn.h>
#include <netdb.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <thread>

namespace {

/// Returns what follows the name in its line.
std::optional<std::string> find_record(const std::string& name) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment
    const char* const path = std::getenv("COTERIE_TEST_ZONE");
    std::ifstream zone(path == nullptr ? "" : path);
    for (std::string line; std::getline(zone, line);)
        if (line.starts_with(name + ' ')) return line.substr(name.size());
    return std::nullopt;
}

int parse_numeric(const char* host, const char* port, addrinfo hints, addrinfo** result) {
    hints.ai_flags = AI_NUMERICHOST | (hints.ai_flags & AI_PASSIVE);
    const auto original =
        reinterpret_cast<decltype(&getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"));
    return original(host, port, &hints, result);
}

}  // namespace

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): those of libc are reserved
extern "C" int getaddrinfo(const char* host, const char* port, const addrinfo* hints,
                           addrinfo** result) {
    const addrinfo wanted = hints == nullptr ? addrinfo{} : *hints;
    const bool is_lookup = host != nullptr && (wanted.ai_flags & AI_NUMERICHOST) == 0;
    const auto record = is_lookup ? find_record(host) : std::nullopt;
    if (!record.has_value()) return parse_numeric(host, port, wanted, result);

    std::istringstream fields(*record);
    int delay = 0;
    fields >> delay;
    std::this_thread::sleep_for(std::chrono::milliseconds(delay));

    // glibc frees each element of a list by itself, so lists can be joined.
    addrinfo head{};
    addrinfo* tail = &head;
    for (std::string address; fields >> address;) {
        if (parse_numeric(address.c_str(), port, wanted, &tail->ai_next) != 0) continue;
        while (tail->ai_next != nullptr) tail = tail->ai_next;
    }
    *result = head.ai_next;
    return head.ai_next == nullptr ? EAI_AGAIN : 0;
}
