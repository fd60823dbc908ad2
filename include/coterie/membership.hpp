// SPDX-License-Identifier: BSL-1.0
#pragma once

// Everything that knows who is there. Not a part of coterie.hpp. Including just what you use compiles faster.

#include <coterie/membership/basic_split_brain_resolver.hpp>
#include <coterie/membership/basic_swim.hpp>
#include <coterie/membership/cluster_view.hpp>
#include <coterie/membership/failure_detector.hpp>
#include <coterie/membership/heartbeat_detector.hpp>
#include <coterie/membership/heartbeat_monitor.hpp>
#include <coterie/membership/interval_window.hpp>
#include <coterie/membership/local_health.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/pause_detector.hpp>
#include <coterie/membership/phi.hpp>
#include <coterie/membership/phi_accrual.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/membership/resolver_options.hpp>
#include <coterie/membership/roster.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/split_brain_resolver.hpp>
#include <coterie/membership/stable_after.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_message.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/membership/swim_timing.hpp>
