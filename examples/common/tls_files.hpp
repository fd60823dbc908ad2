// SPDX-License-Identifier: BSL-1.0
#pragma once

// The PEM files of one end of mutual TLS, as a command line names them.

#include <string>

namespace examples {

struct tls_files {
    std::string certificate;
    std::string key;
    std::string authorities;
    std::string domain;  ///< of the nodes' DNS names, if their certificates have those

    [[nodiscard]] bool empty() const {
        return certificate.empty() && key.empty() && authorities.empty() && domain.empty();
    }
};

}  // namespace examples
