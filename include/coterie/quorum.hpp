// SPDX-License-Identifier: BSL-1.0
#pragma once

// Everything in quorum/: quorum systems and their analysis.

#include <coterie/quorum/analysis.hpp>
#include <coterie/quorum/answer_time.hpp>
#include <coterie/quorum/at_least.hpp>
#include <coterie/quorum/builders.hpp>
#include <coterie/quorum/cheapest.hpp>
#include <coterie/quorum/consistency_level.hpp>
#include <coterie/quorum/delay.hpp>
#include <coterie/quorum/expression.hpp>
#include <coterie/quorum/measured.hpp>
#include <coterie/quorum/node_set.hpp>
#include <coterie/quorum/nrw.hpp>
#include <coterie/quorum/optimize.hpp>
#include <coterie/quorum/pacelc.hpp>
#include <coterie/quorum/parse.hpp>
#include <coterie/quorum/pbs.hpp>
#include <coterie/quorum/quorum_system.hpp>
#include <coterie/quorum/search.hpp>
#include <coterie/quorum/strategy.hpp>
#include <coterie/quorum/tally.hpp>
