#pragma once
#include <span>

#include "node/replica/ledger/ledger.h"

// A log has only the latest version of a rule, and the rule may be in another log than the files
// that it covers. So a peer could get those files long before it knows of the rule. To prevent
// that, the rule's version is sent ahead of them, and merged out of order. So is the version of a
// private directory, which the peer would otherwise create with the default mode.
namespace syncline::core {

// Returns the live versions of the access rules above the items' files, and of the ignore files of
// their folders. That includes the tombstone of a rule that has to come back. Costs a few lookups
// for each directory.
std::vector<Record> rules_covering(const Index& index, std::span<const Entries::Item> items);

// True if a node merges this version out of order. Only a new member waits for the ignore file.
// `is_relayed`: the sender is not the version's writer, who sends a directory before its files.
bool is_rule_to_take_ahead(const Record& version, bool is_fully_synced, bool is_relayed);

// True for a revival with the attributes that this index would give the directory itself. Merged
// ahead of its files, it would only be undone as needless.
bool is_expected_revival(const Index& index, const Record& version);

}  // namespace syncline::core
