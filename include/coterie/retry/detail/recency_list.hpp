// SPDX-License-Identifier: BSL-1.0
#pragma once

// An intrusive list through the elements of a hash table, which gives them an order of eviction without allocating.
// For the library's own headers.

#include <cstddef>

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

/// Nodes in the order of their last use. They are linked by their members `older` and `newer`.
template <class Node>
class recency_list {
public:
    [[nodiscard]] Node* oldest() const noexcept { return oldest_; }
    [[nodiscard]] std::size_t size() const noexcept { return size_; }

    void push_newest(Node& node) noexcept { link(node, newest_, nullptr); }
    void push_oldest(Node& node) noexcept { link(node, nullptr, oldest_); }
    void remove(Node& node) noexcept {
        link_after(node.older) = node.newer;
        link_before(node.newer) = node.older;
        --size_;
    }

private:
    Node*& link_after(Node* node) noexcept { return node != nullptr ? node->newer : oldest_; }
    Node*& link_before(Node* node) noexcept { return node != nullptr ? node->older : newest_; }
    void link(Node& node, Node* older, Node* newer) noexcept {
        node.older = older;
        node.newer = newer;
        link_after(older) = &node;
        link_before(newer) = &node;
        ++size_;
    }

    Node* oldest_ = nullptr;
    Node* newest_ = nullptr;
    std::size_t size_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
