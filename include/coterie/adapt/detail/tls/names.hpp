// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds out which nodes and hosts a verified chain of certificates may speak for.
//
// Source: RFC 5280, section 4.2.1.10, for name constraints.

#include <openssl/asn1.h>
#include <openssl/crypto.h>
#include <openssl/obj_mac.h>
#include <openssl/safestack.h>
#include <openssl/types.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Returns the certificates of a stack, which still owns them. The stack may be null.
inline std::vector<X509*> certificates_in(const STACK_OF(X509) * stack) {
    if (stack == nullptr) return {};
    std::vector<X509*> all(static_cast<std::size_t>(sk_X509_num(stack)));
    for (std::size_t i = 0; i < all.size(); ++i) all[i] = sk_X509_value(stack, static_cast<int>(i));
    return all;
}

inline std::string utf8_of(const ASN1_STRING* text) {
    unsigned char* utf8 = nullptr;
    const int size = ASN1_STRING_to_UTF8(&utf8, text);
    if (size < 0) return {};
    std::string copy(reinterpret_cast<char*>(utf8), static_cast<std::size_t>(size));
    OPENSSL_free(utf8);
    return copy;
}

// X509_check_host would ignore case and expand wildcards, and so let one node speak as another.
inline bool has_name(X509* certificate, std::string_view name) {
    const X509_NAME* const subject = X509_get_subject_name(certificate);
    const int common = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (common >= 0 &&
        utf8_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, common))) == name)
        return true;
    const std::unique_ptr<GENERAL_NAMES, void (*)(GENERAL_NAMES*)> alternatives(
        static_cast<GENERAL_NAMES*>(
            X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
        GENERAL_NAMES_free);
    for (int i = 0; i < sk_GENERAL_NAME_num(alternatives.get()); ++i) {
        const GENERAL_NAME* const other = sk_GENERAL_NAME_value(alternatives.get(), i);
        if (other->type == GEN_DNS && utf8_of(other->d.dNSName) == name) return true;
    }
    return false;
}

/// Returns the domains among the subtrees of a name constraint.
inline std::vector<std::string> domains_in(const STACK_OF(GENERAL_SUBTREE) * subtrees) {
    std::vector<std::string> domains;
    for (int i = 0; i < sk_GENERAL_SUBTREE_num(subtrees); ++i) {
        const GENERAL_NAME* const base = sk_GENERAL_SUBTREE_value(subtrees, i)->base;
        if (base->type == GEN_DNS) domains.push_back(utf8_of(base->d.dNSName));
    }
    return domains;
}

/// "east.test" covers itself and the names below it, and ".east.test" only those below it. The case does not matter.
inline bool is_in_domain(std::string_view name, std::string_view domain) {
    if (name.size() < domain.size()) return false;
    const std::size_t start = name.size() - domain.size();
    const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
    if (!std::ranges::equal(name.substr(start), domain, {}, lower, lower)) return false;
    return start == 0 || domain.empty() || domain.front() == '.' || name[start - 1] == '.';
}

/// Returns whether the name constraints of all CAs in a chain permit a name.
///
/// OpenSSL applies them to a CN only if the CN has a dot, and the certificate has no DNS name. Any CA could otherwise
/// name any node or host through the CN.
inline bool permits_name(const std::vector<X509*>& chain, std::string_view name) {
    const auto covers_name = [name](const std::string& domain) {
        return is_in_domain(name, domain);
    };
    for (std::size_t i = 1; i < chain.size(); ++i) {
        const std::unique_ptr<NAME_CONSTRAINTS, void (*)(NAME_CONSTRAINTS*)> constraints(
            static_cast<NAME_CONSTRAINTS*>(
                X509_get_ext_d2i(chain[i], NID_name_constraints, nullptr, nullptr)),
            NAME_CONSTRAINTS_free);
        if (constraints == nullptr) continue;
        const std::vector<std::string> permitted = domains_in(constraints->permittedSubtrees);
        if (!permitted.empty() && std::ranges::none_of(permitted, covers_name)) return false;
        if (std::ranges::any_of(domains_in(constraints->excludedSubtrees), covers_name))
            return false;
    }
    return true;
}

/// Returns why a chain, which begins with the holder's certificate, is not that of a node, or null.
inline const char* find_node_mismatch(const std::vector<X509*>& chain, const std::string& node,
                                      const std::string& domain) {
    std::vector<std::string> names{node};
    if (!domain.empty()) names.push_back(node + '.' + domain);
    std::erase_if(names,
                  [&](const auto& name) { return chain.empty() || !has_name(chain[0], name); });
    if (names.empty())
        return "the certificate does not have the node's name, alone or before the given domain, "
               "as its CN or as a DNS name";
    if (std::ranges::none_of(names, [&](const auto& name) { return permits_name(chain, name); }))
        return "the name constraints of the certificate's CA do not permit the node's name; issue "
               "it for a permitted DNS name, and give that domain";
    // So a certificate for clientAuth alone admits a lock client, and no node.
    if (X509_check_purpose(chain[0], X509_PURPOSE_SSL_SERVER, 0) != 1 ||
        X509_check_purpose(chain[0], X509_PURPOSE_SSL_CLIENT, 0) != 1)
        return "the certificate of a node must allow both serverAuth and clientAuth";
    return nullptr;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
