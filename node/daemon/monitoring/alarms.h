#pragma once
#include <set>

#include "node/daemon/monitoring/event_log.h"

namespace syncline {

// Fills in a folder's `history` and `alarms`.
void add_history(FolderStatus& status, const HistorySummary& summary, const Members& members);
// Returns one line: what has happened, and what to type.
std::string alarm_text(const AlarmStatus& alarm, const std::string& folder,
                       const HistorySummary& history);
// Every server reports every alarm. Leaves one problem for each in the status.
void drop_repeated_alarms(StatusReply& status);

// Announces each mass change once per run of the node.
class Alarms {
 public:
  Alarms(const ReplicaDriver& driver, const Members& members, const Folders& folders,
         EventLog& events)
      : driver_(driver), members_(members), folders_(folders), events_(events) {}

  void poll();  // call every turn

 private:
  const ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  EventLog& events_;
  using Key = std::pair<FolderId, NodeId>;
  struct Told {
    unsigned level = 0;  // how grave the alarm has been
    std::uint64_t repeats = 0;
  };
  std::map<Key, Told> open_;
};

}  // namespace syncline
