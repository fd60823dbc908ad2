// SPDX-License-Identifier: BSL-1.0
#include "kv/load/load_judge.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "kv/load/load_call.hpp"

namespace kv {

namespace {

using records_of_key = std::vector<const load_record*>;

class judge {
public:
    void text(const std::string& name, const records_of_key& records, const load_remains& found) {
        const load_record* last = nullptr;
        bool is_unknown_there = false;
        std::map<std::string, std::uint64_t> by_stamp;
        for (const load_record* const r : records) {
            if (r->call.what != load_action::write) continue;
            if (r->answer.outcome == load_outcome::unknown)
                is_unknown_there = is_unknown_there || found.text == std::to_string(r->call.value);
            if (r->answer.outcome != load_outcome::done) continue;
            const auto [same, is_new] = by_stamp.emplace(stamp(*r), r->call.value);
            if (!is_new)
                say("{}: the writes {} and {} have the same stamp, {}", name, same->second,
                    r->call.value, stamp(*r));
            if (last == nullptr || stamp(*last) < stamp(*r)) last = r;
        }
        const std::string there = found.text.value_or("nothing");
        if (last == nullptr) {
            if (found.text.has_value() && !is_unknown_there)
                say("{}: holds {}, which nobody wrote", name, there);
        } else if (!found.text.has_value() || found.stamp < stamp(*last)) {
            say("{}: the write {}, stamp {}, is lost: there is {}, stamp {}", name,
                last->call.value, stamp(*last), there, found.stamp);
        } else if (found.stamp == stamp(*last) ? there != std::to_string(last->call.value)
                                               : !is_unknown_there) {
            say("{}: the write {}, stamp {}, is lost: nobody wrote {}, stamp {}", name,
                last->call.value, stamp(*last), there, found.stamp);
        }
    }

    void number(const std::string& name, const records_of_key& records, const load_remains& found) {
        std::int64_t done = 0, unknown = 0;
        for (const load_record* const r : records) {
            if (r->call.what != load_action::increment) continue;
            done += r->answer.outcome == load_outcome::done ? 1 : 0;
            unknown += r->answer.outcome == load_outcome::unknown ? 1 : 0;
        }
        if (found.number < done || found.number > done + unknown)
            say("{}: {}, but {} INCR were acknowledged, and {} are of unknown outcome", name,
                found.number, done, unknown);
    }

    void set(const std::string& name, const records_of_key& records, const load_remains& found) {
        std::set<std::string> inserted, may_be_there, removed, may_be_gone;
        for (const load_record* const r : records) {
            const bool is_done = r->answer.outcome == load_outcome::done;
            if (r->answer.outcome == load_outcome::not_done) continue;
            const std::string member = std::to_string(r->call.value);
            if (r->call.what == load_action::insert)
                (is_done ? inserted : may_be_there).insert(member);
            // A removal that answers 0 has found nothing to remove.
            if (r->call.what == load_action::remove)
                (is_done && r->answer.number == 1 ? removed : may_be_gone).insert(member);
        }
        for (const std::string& m : inserted)
            if (!found.members.contains(m) && !removed.contains(m) && !may_be_gone.contains(m))
                say("{}: {} was added, and is lost", name, m);
        for (const std::string& m : found.members) {
            if (removed.contains(m)) say("{}: {} was removed, and is there", name, m);
            if (!inserted.contains(m) && !may_be_there.contains(m))
                say("{}: {} is there, and nobody added it", name, m);
        }
    }

    std::vector<std::string> faults;

private:
    static std::string stamp(const load_record& r) { return r.answer.text.value_or(""); }

    template <class... T>
    void say(fmt::format_string<T...> how, T&&... what) {
        faults.push_back(fmt::format(how, std::forward<T>(what)...));
    }
};

}  // namespace

std::vector<std::string> judge_remains(std::span<const load_record> records,
                                       const std::map<load_key, load_remains>& remains) {
    std::map<load_key, records_of_key> by_key;
    for (const load_record& r : records) by_key[{r.call.type, r.call.key}].push_back(&r);
    judge all;
    for (const auto& [key, of_key] : by_key) {
        const auto at = remains.find(key);
        const load_remains found = at == remains.end() ? load_remains() : at->second;
        const std::string name =
            fmt::format("{} {}", load_type_names[static_cast<std::size_t>(key.first)], key.second);
        if (key.first == load_type::number)
            all.number(name, of_key, found);
        else if (key.first == load_type::set)
            all.set(name, of_key, found);
        else
            all.text(name, of_key, found);
    }
    return all.faults;
}

}  // namespace kv
