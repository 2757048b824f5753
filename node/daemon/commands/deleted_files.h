#pragma once
#include "node/daemon/drivers/member_driver.h"
#include "node/daemon/folders/command_paths.h"
#include "protocol/ignore.h"
#include "storage/index/history_table.h"

namespace syncline {

// Carries out `syncline deleted`, with the help of all members. A reply covers a bounded number of
// versions, however few of them match.
class DeletedFiles {
 public:
  DeletedFiles(ReplicaDriver& driver, const Members& members, const Folders& folders)
      : driver_(driver), members_(members), folders_(folders) {}

  void list(const DeletedRequest& request, ControlAnswer answer);
  // Answers the clients whose page is complete. Call every turn.
  void poll();

 private:
  // What a request asks for.
  struct Filter {
    FolderId folder = 0;
    std::string pattern;
    std::uint64_t since_ms = 0;
    bool has_directories = false;
    std::vector<std::string> folders{};  // see DeletedReply
  };
  struct Client {
    std::uint64_t run = 0;
    Filter filter;
    ControlAnswer answer;
  };
  bool is_gone(const Record& version) const;
  template <class Version>
  DeletedReply reply_of(const Filter& filter, const std::vector<Version>& versions,
                        const std::optional<HistoryRow>& previous) const;
  DeletedReply recent(const Filter& filter) const;
  DeletedReply page_of(const Filter& filter, const HistoryView& view) const;

  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  const CommandPaths paths_{driver_, folders_, CommandPaths::Aliases::any};
  std::vector<Client> clients_;  // at most one for each run of the replica
};

}  // namespace syncline
