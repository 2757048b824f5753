#pragma once
#include "tests/sim/exemptions.h"

namespace syncline::sim {

inline constexpr const char* kLaterWinsChecker = "the later change wins";

// Checks that of two nodes' changes to a file, the later one wins, if they are further apart than
// the clocks and the watcher's delay can explain. Judges only changes that a watcher has reported.
// `tree` is the one on which the nodes have converged.
void check_later_wins(World& world, const Tree& tree, const Exemptions& exemptions);

// Has a node that rewrites, renames or removes many files behind a slow line, while the others
// change some of the same files. No faults.
Schedule make_overlap_schedule(std::uint64_t seed);

}  // namespace syncline::sim
