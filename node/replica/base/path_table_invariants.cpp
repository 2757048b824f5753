// Checks what path_table.h says about the fields of a PathTable.
#include "node/replica/base/path_table.h"

namespace syncline::core {

void PathTable::check_waiting_reads(const InvariantCheck& expect) const {
  std::map<std::string_view, std::size_t> groups;
  std::size_t renames = 0;
  for (const auto& [path, read] : waiting_) {
    const auto slot = queue_.find(slot_of(read));
    expect(path == read.request.path && slot != queue_.end() && slot->second == &read,
           "each waiting read is in the queue, at its slot", path);
    if (!read.group.empty()) ++groups[read.group];
    if (read.busy_reads > 0 || read.request.moved_from.empty()) continue;
    ++renames;
    expect(renames_.contains({read.request.moved_from, path}), "each unread rename is listed",
           path);
  }
  expect(queue_.size() == waiting_.size(), "the queue has only waiting reads");
  expect(renames_.size() == renames, "only unread renames are listed");
  expect(groups_.size() == groups.size(), "only groups with waiting reads are listed");
  for (const auto& [group, count] : groups_)
    expect(groups[group] == count, "a group counts its waiting reads", group);
}

void PathTable::check_claims(const InvariantCheck& expect) const {
  for (const auto& [path, claim] : claims_) {
    if (claim.owner != path) {
      const auto owner = claims_.find(claim.owner);
      expect(owner != claims_.end() && owner->second.old_name == path && !claim.read,
             "the claim on an old name refers to the claim on the new name", path);
      continue;
    }
    if (!claim.old_name.empty()) {
      const auto old = claims_.find(claim.old_name);
      expect(old != claims_.end() && old->second.owner == path, "a rename claims both names", path);
    }
    expect((claim.read != nullptr) == (claim.step != Step::applying),
           "a claim has a read exactly while it is reading or publishing", path);
    if (claim.has_begun) {
      expect(!has_older_claims_below(claim), "the claims of running jobs do not overlap", path);
    } else {
      expect(has_older_claims_below(claim), "a job waits only while claims are left below it",
             path);
    }
  }
}

void PathTable::check_counters(const InvariantCheck& expect) const {
  std::size_t running = 0, publishing = 0, removing = 0, of_scans = 0;
  std::map<Priority, std::uint64_t> loads;
  for (const auto& [path, read] : waiting_) of_scans += read.is_of_scan;
  for (const auto& [path, claim] : claims_) {
    if (!claim.read) continue;
    ++running;
    of_scans += claim.read->is_of_scan;
    publishing += claim.step == Step::publishing;
    removing += claim.is_removing;
    if (claim.step == Step::reading) loads[claim.read->priority] += load_of(claim.read->request);
  }
  expect(running_reads_ == running, "running_reads_ counts the claims of reads");
  expect(publishing_ == publishing, "publishing_ counts the claims that are publishing");
  expect(removing_ == removing, "removing_ counts the claims of removed directories");
  expect(scan_backlog_ == of_scans, "scan_backlog_ counts the waiting and running reads of scans");
  for (const auto& [priority, load] : load_) {
    const auto sum = loads.find(priority);
    expect(load == (sum == loads.end() ? 0 : sum->second),
           "the load of a priority is the cost of its running reads");
  }
}

// A change that nothing finishes would make every later flush wait until its timeout.
void PathTable::check_changes(const InvariantCheck& expect) const {
  std::map<std::string_view, ChangeTicket> scanned_upto;
  for (const ChangeSize size : kChangeSizes) {
    for (const auto& [ticket, change] : changes_.of(size)) {
      if (change.goal.kind != ChangeKind::scan) continue;
      scanned_upto[change.path] = std::max(scanned_upto[change.path], ticket);
    }
  }
  for (const ChangeSize size : kChangeSizes) {
    for (const auto& [ticket, change] : changes_.of(size)) {
      const auto own = claims_.find(change.path);
      const bool is_being_read =
          own != claims_.end() && own->second.read && ticket <= own->second.covers_upto;
      expect(is_being_read || waiting(change.path) || ticket <= scanned_upto[change.path],
             "each change has a read or a scan that will finish it", change.path);
    }
  }
}

void PathTable::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "PathTable");
  check_waiting_reads(expect);
  check_claims(expect);
  check_counters(expect);
  check_changes(expect);
  changes_.check_invariants(report);
}

}  // namespace syncline::core
