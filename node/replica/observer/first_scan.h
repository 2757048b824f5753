#pragma once
#include <set>

#include "node/replica/ledger/folder_scope.h"
#include "storage/folder/folder.h"

namespace syncline::core {

// Tells which looks belong to the first scan after a start or a stop. Their findings are old news.
//
// A look that races with an apply is dropped, and repeated after the scan may have ended. If the
// repetition counted as a new write, a new member's outdated copy would win on all servers.
class FirstScan {
 public:
  explicit FirstScan(FolderScope& folder) : folder_(folder) {}

  bool covers(const std::string& path) const {
    return !folder_.scanned || repeated_.contains(path);
  }
  // Call one of these two for each look.
  void on_dropped(const Observation& seen);
  void on_judged(const std::string& path);
  void on_scan_finished();

 private:
  void save_if_complete();

  FolderScope& folder_;
  std::set<std::string> repeated_;  // paths whose look is to be repeated
};

}  // namespace syncline::core
