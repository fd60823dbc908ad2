// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads the events of a recorded history, in any of these formats:
//
//   {:type :ok, :f :cas, :value [1 2], :process 3, :time 12, :index 7}     history.edn of Jepsen and Maelstrom, porcupine's
//   {"type": "ok", "f": "cas", "value": [1, 2], "process": 3}              the same as JSON
//   3  :ok  :cas  [1 2]                                                    history.txt
//   INFO [2026-03-04 05:06:07,108] jepsen worker 3 - jepsen.util 3  :ok  :cas  [1 2]     jepsen.log, of any year
//
// What may matter to a verdict is read, or is an error. recorded.hpp gives the calls their meaning.
//
// The fields `process`, `type`, `f`, `value`, `key`, `error`, `index` and `time` are read. Another field is skipped,
// unless it may hold an outcome, an argument or a key, as `result`, `status`, `delta` or `object` do. Such a field is an
// error unless it agrees with its event. A field of any name is an error if only reads without a value have it, or if it
// is false in an `ok` and no invocation has it. To skip such a field, name it in `ignored_fields`.
//
// A timestamp is the field `time` or the prefix of a log line: a number, ISO 8601, an HTTP date or a time of day. Times
// of day may cross midnight if all lie between 18:00 and 06:00. In concatenated logs, a field such as `timestamp` or `ts`
// can replace `time` if it holds times of day or Unix times. Any other field that looks like a clock and contradicts the
// lines is an error. Rename it to `time` if all clients share that clock, and otherwise ignore it.
//
// If threads wrote one log with slightly reordered timestamps, indices decide. Without indices, both the lines and the
// timestamps constrain the history. Timestamps that leave the order undetermined are an error: see `recorded_errc`.
// That includes logs whose processes all start at 0, or all at 1. Ignore the field `time` if the lines are in order.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/check/detail/edn_reader.hpp>
#include <coterie/check/detail/event_order.hpp>
#include <coterie/check/detail/other_fields.hpp>
#include <coterie/check/detail/other_lines.hpp>
#include <coterie/check/detail/other_times.hpp>
#include <coterie/check/detail/plain_text.hpp>
#include <coterie/check/detail/words.hpp>
#include <coterie/check/recorded_error.hpp>
#include <coterie/check/recorded_value.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The type of a recorded event.
enum class event_type : std::uint8_t {
    invoke,
    ok,    ///< it took effect
    fail,  ///< it did not take effect, and never will
    info,  ///< the outcome is unknown
};

/// An event of a recorded history.
struct recorded_event {
    /// The place where it begins, counted from 1; column 0 for the whole line.
    std::size_t line = 0, column = 0;
    event_type type = event_type::info;
    /// The client: a number, or a name such as `:nemesis`.
    recorded_value process;
    /// The name of the call without its colon: `read`.
    std::string call;
    /// The object, if the event has a `:key`.
    std::optional<recorded_value> key;
    /// The argument, or the answer; nothing if the event has no value.
    std::optional<recorded_value> value;
    /// Whether the event names an error.
    bool has_error = false;
    /// The `:index` of the event, if it has one.
    std::optional<std::int64_t> index;

    /// Returns whether the event is that of a client, and not of the nemesis.
    [[nodiscard]] bool is_of_client() const {
        const std::string_view name = process.text();
        return name != ":nemesis" && name != "\"nemesis\"" && name != "nemesis";
    }
};

/// The events of a recorded history.
///
/// They are in the order of their `:index` if all have a different one, otherwise in the order of the text. Where the
/// times of the events contradict that order, as in joined logs of several clients, the times decide.
struct recorded_events {
    std::vector<recorded_event> events;
    /// The number of log lines that are not events: lines of other loggers, stack traces.
    std::size_t skipped_lines = 0;
    /// The names of the fields that events of clients have and that were not read, in ascending order.
    // NOLINTNEXTLINE(readability-redundant-member-init): so that g++ takes an initializer without it
    std::vector<std::string> skipped_fields = {};
    /// Whether the times of the events have decided their order.
    bool is_ordered_by_time = false;
    /// Whether neither times nor indices confirm the order of the lines. Concatenated logs then look like clients that
    /// ran one after another, and the verdict can be wrong.
    bool is_ordered_by_lines_alone = false;
};

/// Reads the events of a text in UTF-8, or in UTF-16 with a byte-order mark.
///
/// The fields named in `ignored_fields` are skipped, whatever they hold.
///
/// Errors: a fault, with its line. A text without events is an error. So is a line that resembles an event, a field that
/// may hold an outcome, and an order that stays open. Complexity: n log n, for a text of n bytes. Memory: in proportion to
/// the text.
[[nodiscard]] inline expected<recorded_events, recorded_error> parse_events(
    std::string_view text, const std::vector<std::string>& ignored_fields = {});

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// What a word such as `:ok`, `"ok"` or `ok` says.
inline std::optional<event_type> event_type_of(std::string_view word) {
    static constexpr std::string_view types[] = {"invoke", "ok", "fail", "info"};
    if (word.starts_with(':')) word.remove_prefix(1);
    if (word.size() > 2 && word.starts_with('"') && word.ends_with('"'))
        word = word.substr(1, word.size() - 2);
    const auto* const which = std::find(std::begin(types), std::end(types), word);
    if (which == std::end(types)) return std::nullopt;
    return static_cast<event_type>(which - std::begin(types));
}

/// The name of a call. Those of the models are known in any case, and with spaces around them.
inline std::string call_named(const recorded_value& value) {
    const std::string written = value.characters(), plain = plain_name(written);
    return is_one_of(plain, all_calls) ? plain : written;
}

/// What a reader has found, in the order of the text.
struct found_events {
    recorded_events all;
    std::vector<std::optional<event_time>> times;  // of each event
    std::vector<other_field> fields;
};

/// Reads events as maps, or as vectors [process type call value], one after another or in a collection.
class event_map_reader {
public:
    event_map_reader(std::string_view text, std::size_t line,
                     const std::vector<std::string>& ignored)
        : in_(text, line) {
        for (const std::string& name : ignored) ignored_.push_back(plain_name(name));
    }

    /// Whether a text is such events, and not lines.
    static bool knows(std::string_view text) {
        edn_reader in(text);
        in.take_left_out();
        const std::string_view next = in.rest();
        if (next.starts_with('[')) {
            in.take("[");
            if (begins_collection(in.rest())) return true;
            const auto process = recorded_value::read(in), type = recorded_value::read(in);
            return type.has_value() && event_type_of(type->text()).has_value();
        }
        return next.starts_with('{') || next.starts_with('(') ||
               (next.starts_with('#') && !next.starts_with("# ") && !next.starts_with("##"));
    }

    [[nodiscard]] expected<found_events, recorded_error> read() {
        while (!in_.error().has_value()) {
            in_.take_left_out();
            if (in_.rest().starts_with("# ") || in_.rest().starts_with("//")) {
                ++found_.all.skipped_lines;
                in_.skip_line();
                continue;
            }
            if (in_.take_prefix()) continue;
            const std::string_view next = in_.rest();
            if (next.empty()) break;
            if (!closers_.empty() && next[0] == closers_.back()) {
                in_.take(next.substr(0, 1));
                closers_.pop_back();
            } else if (next[0] == '{' || next[0] == '[' || next[0] == '(') {
                read_event();
            } else {
                in_.fail(recorded_errc::not_an_event);
            }
        }
        if (!closers_.empty()) in_.fail(recorded_errc::truncated);
        if (found_.all.events.empty()) in_.fail(recorded_errc::no_events, in_.line(), 0);
        if (const auto wrong = in_.error()) return unexpected(*wrong);
        return std::move(found_);
    }

private:
    static bool begins_collection(std::string_view text) {
        return text.empty() || std::string_view("{[(#^])").find(text[0]) != std::string_view::npos;
    }

    void read_event() {
        recorded_event e;
        e.line = in_.line();
        e.column = in_.column();
        const char opener = in_.rest()[0];
        const bool is_map = opener == '{';
        const char closer = is_map ? '}' : opener == '[' ? ']' : ')';
        in_.take({&opener, 1});
        if (!is_map && begins_collection(in_.rest())) {
            if (closers_.size() == edn_reader::max_depth)
                in_.fail(recorded_errc::too_deep, e.line, e.column);
            return closers_.push_back(closer);
        }
        std::optional<event_type> type;
        names_.clear();
        found_.times.emplace_back();
        for (std::size_t i = 0;; ++i) {
            in_.take_left_out();
            if (in_.take({&closer, 1})) break;
            read_field(is_map ? "" : in_order[std::min(i, std::size(in_order) - 1)], e, type);
            if (in_.error().has_value()) return;
        }
        // A semicolon between events would make a comment of the rest of the line.
        const bool hides_next = in_.unread().starts_with(";{") || in_.unread().starts_with("; {");
        if (!type.has_value() || e.process.is_nil() || hides_next) {
            in_.fail(recorded_errc::not_an_event, e.line, e.column);
            return;
        }
        e.type = *type;
        found_.all.events.push_back(std::move(e));
    }

    /// Reads a value, and before it the name of its field unless that is given.
    void read_field(std::string_view given, recorded_event& e, std::optional<event_type>& type) {
        const std::size_t line = in_.line(), column = in_.column();
        const auto refuse = [&](recorded_errc code) { in_.fail(code, line, column); };
        std::string written(given);
        if (given.empty()) {
            const auto key = recorded_value::read(in_).value_or(recorded_value());
            // The name is a number if a value has commas in it, as in 1,000,000.
            if (is_digit(key.text()[0])) return refuse(recorded_errc::not_an_event);
            written = key.characters();
        }
        const std::string name = plain_name(written);
        const bool is_ignored = std::find(ignored_.begin(), ignored_.end(), name) != ignored_.end();
        const bool is_read = is_one_of(name, " process type f value key error index time ") &&
                             written.find_first_of("-_") == std::string::npos;
        if (is_ignored || !is_read) {
            const std::string_view from = in_.rest();
            if (!in_.read(nullptr)) return;
            std::string_view value = from.substr(0, from.size() - in_.unread().size());
            if (value == "nil" || value == "null") return;
            if (is_ignored) value = {};
            return found_.fields.push_back(
                {found_.all.events.size(), std::move(written), value, line, column});
        }
        if (std::find(names_.begin(), names_.end(), name) != names_.end())
            return refuse(recorded_errc::duplicate_field);
        names_.push_back(name);
        auto value = recorded_value::read(in_);
        if (!value.has_value()) return;
        if (name == "process") {
            e.process = std::move(*value);
        } else if (name == "type") {
            type = event_type_of(plain_name(value->characters()));
        } else if (name == "f") {
            e.call = call_named(*value);
        } else if (name == "value") {
            e.value = std::move(value);
        } else if (name == "key") {
            e.key = std::move(value);
        } else if (name == "error") {
            e.has_error = !is_one_of(value->text(), " nil false \"\" ");
            // In a vector, what follows the value can only be the error of a call that did not succeed.
            if (!given.empty() && e.has_error && type <= event_type::ok)
                refuse(recorded_errc::unknown_field);
        } else if (name == "index") {
            e.index = value->number();
        } else if (!value->is_nil()) {
            found_.times.back() = time_of(value->characters());
            if (!found_.times.back().has_value()) refuse(recorded_errc::unreadable_time);
        }
    }

    static constexpr std::string_view in_order[] = {"process", "type", "f", "value", "error"};

    edn_reader in_;
    std::vector<std::string> ignored_;
    std::vector<std::string> names_;  // of the fields of the current event that were read
    std::string closers_;             // of the collections around the events
    found_events found_;
};

/// Reads events as lines of a log, or of history.txt: process, type, call, value, and perhaps an error.
class event_line_reader {
public:
    explicit event_line_reader(bool reads_times) : reads_times_(reads_times) {}

    /// Returns no events if the text has maps instead; first_map() is then their place.
    [[nodiscard]] expected<found_events, recorded_error> read(std::string_view text) {
        for (std::size_t number = 1; !text.empty(); ++number) {
            std::size_t end = 0;
            while (end < text.size() && !ends_line(text, end)) ++end;
            const bool is_cut = end == text.size();
            const std::string_view line = text.substr(0, end);
            if (first_map_.empty() && begins_map(line)) first_map_ = text, map_line_ = number;
            text.remove_prefix(is_cut ? end : end + 1);
            last_line_ = number;
            if (!read_line(line, number, is_cut))
                return unexpected(recorded_error{
                    is_cut ? recorded_errc::truncated : recorded_errc::not_an_event, number});
        }
        // Lines in another format are faults beside events that are lines, and above the first map.
        const bool has_maps = found_.all.events.empty() && !first_map_.empty();
        if (foreign_line_ != 0 && (has_maps ? foreign_line_ < map_line_ : true))
            return unexpected(recorded_error{recorded_errc::not_an_event, foreign_line_});
        if (found_.all.events.empty() && !has_maps)
            return unexpected(recorded_error{recorded_errc::no_events, last_line_});
        return std::move(found_);
    }

    /// The text from the first line on that begins with a map, and the number of that line.
    [[nodiscard]] std::pair<std::string_view, std::size_t> first_map() const {
        return {first_map_, map_line_};
    }

private:
    static bool begins_map(std::string_view line) {
        const std::string_view word = take_word(line);
        return word.starts_with('{') || word.starts_with("[{") || word.starts_with("({") ||
               word.starts_with("#jepsen") || word == "[" || word == "(";
    }

    static bool is_number(std::string_view word) {
        return !word.empty() && std::all_of(word.begin(), word.end(), is_digit);
    }

    static bool is_name(std::string_view word) {
        return word.starts_with(':') || word.starts_with('"');
    }

    /// Whether a word can be a client such as c1 or worker-2.
    static bool is_bare_name(std::string_view word) {
        return word.find_first_of(":,;|#'\"`~@^\\()[]{}") == word.npos && !is_log_level(word);
    }

    /// Whether a message can follow this word: the name of a logger, or what sets it off from the message.
    static bool ends_preamble(std::string_view word) {
        const std::size_t dot = word.find('.');
        return word.empty() || word == "-" || word == "|" || word.ends_with(':') ||
               word.ends_with(']') ||
               (dot != 0 && dot < word.size() - 1 && word.find_first_of("{[(\"") == word.npos);
    }

    /// Looks for a process, a type and a call side by side, whatever stands before them. Returns: false for a fault.
    bool read_line(std::string_view line, std::size_t number, bool is_cut) {
        std::string_view rest = line, before, word = take_word(rest);
        if (word.empty()) return true;
        if (is_comment(line)) return ++found_.all.skipped_lines, true;
        for (; !word.empty(); before = word, word = take_word(rest)) {
            std::string_view after = rest;
            const std::string_view what = take_word(after);
            std::string_view after_call = after;
            const std::string_view call = take_word(after_call);
            const auto type = event_type_of(what);
            if (!type.has_value() && !is_name(what)) continue;
            const bool is_message = ends_preamble(before);
            bool is_event = false;
            if (is_number(word) || is_name(word)) {
                // After other words a bare "info" is the level of a log, unless events stand there too.
                if (what == "info" && !is_message && !has_loose_events_) continue;
                is_event = is_name(what) || before.empty()
                               ? is_message || (is_number(word) && is_name(call))
                               : names_call(call);
            } else if (is_message && is_bare_name(word)) {
                // A bare "info" may be the level of a log.
                is_event = names_call(call)
                               ? is_name(what) || before.empty() || what != "info"
                               : type == event_type::invoke && (before.empty() || is_name(call));
                if (!type.has_value() && is_name(call) && what != ":f" && is_event) return false;
            }
            if (type.has_value() && is_event) {
                has_loose_events_ = has_loose_events_ || !is_message;
                begin_ = line.substr(0, line.size() - rest.size());
                preamble_ = begin_.substr(0, begin_.size() - word.size());
                return read_event(word, *type, after, number);
            }
            if (is_message && is_number(word) && is_name(what)) return false;
        }
        return skip(line, number, is_cut);
    }

    /// Counts a line that is no event. Returns: false if it begins as the last event does.
    bool skip(std::string_view line, std::size_t number, bool is_cut) {
        ++found_.all.skipped_lines;
        // Jepsen's analysis prints maps of operations too, but indented or after a preamble.
        const bool is_indented = line.starts_with(' ') || line.starts_with('\t');
        const bool is_map =
            !is_indented && (begins_map(line) || found_.all.events.empty()) && resembles_map(line);
        const bool is_foreign =
            is_map || line.find('\0') != std::string_view::npos || resembles_event(line);
        if (is_foreign && foreign_line_ == 0) foreign_line_ = number;
        if (begin_.empty()) return true;
        if (shaped_ != begin_.data()) shape_ = shape_of(begin_) + ' ', shaped_ = begin_.data();
        const std::string shape = shape_of(line) + ' ';
        if (shape.starts_with(shape_)) return false;
        return !is_cut || (!preamble_.empty() && !shape_.starts_with(shape_of(line)));
    }

    bool read_event(std::string_view process, event_type type, std::string_view rest,
                    std::size_t number) {
        recorded_event e;
        e.line = number;
        e.type = type;
        e.process = recorded_value::parse(process).value_or(recorded_value());
        edn_reader in(rest, number);
        const auto call = recorded_value::read(in);
        if (!call.has_value() || e.process.is_nil()) return false;
        e.call = call_named(*call);
        e.value = recorded_value::read(in);
        const std::string_view tail = in.unread(), error = in.rest();
        e.has_error = !e.value.has_value() || !error.empty();
        // Where the outcome is not ok, the value may be any text of an error.
        if (type == event_type::invoke || type == event_type::ok) {
            if (!e.value.has_value() || (tail.size() > 1 && tail[0] == ';')) return false;
            // An error follows a tab. A number there is a time or a result.
            if (!error.empty() && (*(error.data() - 1) != '\t' || is_digit(error[0]))) return false;
        }
        found_.all.events.push_back(std::move(e));
        found_.times.push_back(reads_times_ ? time_in(preamble_) : std::nullopt);
        if (reads_times_ && !found_.times.back().has_value()) keep_numbers(preamble_, number);
        return true;
    }

    /// Any number in a preamble may be a time.
    void keep_numbers(std::string_view preamble, std::size_t line) {
        for (std::size_t count = 1;; ++count) {
            const std::size_t at = preamble.find_first_of("0123456789");
            if (at == preamble.npos) return;
            const std::string_view from = preamble = preamble.substr(at);
            take_digits(preamble);
            if (take_one_of(preamble, ".")) take_digits(preamble);
            found_.fields.push_back({found_.times.size() - 1, "",
                                     from.substr(0, from.size() - preamble.size()), line, count});
        }
    }

    /// A preamble has a time of day anywhere, or a number as its first word.
    static std::optional<event_time> time_in(std::string_view preamble) {
        if (const auto t = time_of_day_in(preamble)) return t;
        return time_of_number(take_word(preamble, " \t[]"));
    }

    bool reads_times_, has_loose_events_ = false;
    found_events found_;
    std::string_view preamble_, begin_;  // of the last event: without its process, and with it
    const char* shaped_ = nullptr;       // the begin_ that shape_ is of
    std::string shape_;
    std::string_view first_map_;
    std::size_t map_line_ = 0, foreign_line_ = 0, last_line_ = 1;
};

/// Reads a text as maps if it begins so, else as lines; or else as maps below a title, or in a fence of Markdown.
[[nodiscard]] inline expected<found_events, recorded_error> events_of(
    std::string_view text, const std::vector<std::string>& ignored) {
    if (event_map_reader::knows(text)) return event_map_reader(text, 1, ignored).read();
    event_line_reader lines(std::find(ignored.begin(), ignored.end(), "time") == ignored.end());
    auto found = lines.read(text);
    if (!found.has_value() || !found->all.events.empty()) return found;
    const auto [maps, line] = lines.first_map();
    found = event_map_reader(maps, line, ignored).read();
    if (found.has_value()) found->all.skipped_lines += line - 1;
    return found;
}

/// Lists the fields that are skipped. Returns: the error of one that cannot be. An ignored field has no value here.
inline std::optional<recorded_error> skip_other_fields(found_events& found) {
    field_check fields;
    std::vector<std::string>& names = found.all.skipped_fields;
    for (const other_field& f : found.fields) {
        const recorded_event& e = found.all.events[f.event];
        if (!e.is_of_client() || f.name.empty()) continue;
        names.push_back(f.name);
        if (f.value.empty()) continue;
        const std::string_view value = e.value ? std::string_view(e.value->text()) : "nil";
        if (e.type == event_type::invoke) fields.add_of_call(f, value, e.key.has_value());
        if (e.type == event_type::ok)
            fields.add_of_ok(f, e.call, value, recorded_value::parse(f.value) == e.value);
    }
    std::sort(names.begin(), names.end());
    names.erase(std::unique(names.begin(), names.end()), names.end());
    return fields.error();
}

[[nodiscard]] inline expected<recorded_events, recorded_error> in_order(found_events found) {
    std::vector<recorded_event>& events = found.all.events;
    std::vector<event_place> places;
    places.reserve(events.size());
    for (const recorded_event& e : events) {
        const std::size_t i = places.size();
        places.push_back({i, {}, e.type == event_type::invoke, e.index, {}, e.line, e.column});
        if (e.is_of_client()) places[i].process = e.process.text(), places[i].time = found.times[i];
    }
    event_order order(places);
    const auto clock = take_other_times(places, found.fields);
    if (!clock.has_value()) return unexpected(clock.error());
    if (const auto wrong = skip_other_fields(found)) return unexpected(*wrong);
    const auto by_time = order.sort();
    if (!by_time.has_value()) return unexpected(with_field(by_time.error(), *clock));
    std::vector<recorded_event> sorted;
    sorted.reserve(events.size());
    for (const event_place& p : places) sorted.push_back(std::move(events[p.event]));
    events = std::move(sorted);
    found.all.is_ordered_by_time = *by_time;
    found.all.is_ordered_by_lines_alone = order.rests_on_lines();
    return std::move(found.all);
}

}  // namespace detail

inline expected<recorded_events, recorded_error> parse_events(
    std::string_view text, const std::vector<std::string>& ignored_fields) {
    const bool is_utf16 = text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff");
    const std::string plain = is_utf16 ? detail::without_markup(detail::utf8_of_utf16(text))
                                       : detail::without_markup(text);
    auto found = detail::events_of(plain, ignored_fields);
    if (!found.has_value()) return unexpected(found.error());
    return detail::in_order(std::move(*found));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
