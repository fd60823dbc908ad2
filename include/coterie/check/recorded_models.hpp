// SPDX-License-Identifier: BSL-1.0
#pragma once

// The models for recorded histories: those of this room, with values and keys as they stand in files.

#include <cstdint>
#include <string>

#include <coterie/check/counter_model.hpp>
#include <coterie/check/independent.hpp>
#include <coterie/check/key_value_model.hpp>
#include <coterie/check/lock_model.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/mutex_model.hpp>
#include <coterie/check/queue_model.hpp>
#include <coterie/check/recorded_store.hpp>
#include <coterie/check/recorded_value.hpp>
#include <coterie/check/register_model.hpp>
#include <coterie/check/unordered_queue_model.hpp>
#include <coterie/check/whole_set_model.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// A register of recorded values. It holds nil at first, unless `at_first` says otherwise.
struct register_with_value : register_model<recorded_value> {
    register_with_value() { at_first = recorded_value(); }
};

/// A model of recorded objects of one kind, each with a key.
///
/// A history of one object has the key nil.
template <model M>
struct recorded_objects : independent<recorded_value, M> {
    using base = independent<recorded_value, M>;

    /// Returns the text of a call for a report.
    [[nodiscard]] std::string text(const base::input& in, const base::output* out) const {
        return in.key.is_nil() ? this->each.text(in.call, out) : base::text(in, out);
    }
};

/// The model of each kind of recorded object.
using recorded_register = recorded_objects<register_with_value>;
using recorded_set = recorded_objects<whole_set_model<recorded_value>>;
using recorded_queue = recorded_objects<queue_model<recorded_value>>;
using recorded_unordered_queue = recorded_objects<unordered_queue_model<recorded_value>>;
using recorded_counter = recorded_objects<counter_model>;
using recorded_mutex = recorded_objects<mutex_model>;
using recorded_lock = recorded_objects<lock_model>;

/// The kind of object that a recorded history is about.
enum class recorded_object : std::uint8_t {
    registers,        ///< `read`, `write`, `cas`
    key_value,        ///< `get`, `put`, `append`
    set,              ///< `add`, `remove`, and `read` of all elements
    queue,            ///< `enqueue`, `dequeue`, `drain`; first in, first out
    unordered_queue,  ///< the same calls, but elements come in any order
    counter,          ///< `add`, and `read` of a number
    mutex,            ///< `acquire`, `release`
    lock,   ///< `acquire`, which gives a fencing token, `release` and `use` with one, `expire`
    store,  ///< transactions of `r`, `w` and `append`
};

/// Calls `f` with the model of a kind of object. Returns: the result of `f`, which must have the same type for every
/// model.
template <class F>
auto with_model_of(recorded_object object, F&& f) {
    switch (object) {
        case recorded_object::key_value: return f(key_value_model());
        case recorded_object::set: return f(recorded_set());
        case recorded_object::queue: return f(recorded_queue());
        case recorded_object::unordered_queue: return f(recorded_unordered_queue());
        case recorded_object::counter: return f(recorded_counter());
        case recorded_object::mutex: return f(recorded_mutex());
        case recorded_object::lock: return f(recorded_lock());
        case recorded_object::store: return f(recorded_store());
        case recorded_object::registers: break;
    }
    return f(recorded_register());
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
