#pragma once
#include "node/daemon/drivers/member_driver.h"
#include "node/daemon/folders/folders.h"
#include "storage/index/journal.h"

namespace syncline {

// True if the disk has got a file or symlink with other bytes than it had.
bool has_new_bytes(const PathEntry& was, const PathEntry& is);

// Keeps the node's events, and carries out `syncline events`. The events of files and conflicts
// come from the index's own changes, so no way into the tree can bypass them.
class EventLog final : private IndexListener {
 public:
  EventLog(const Home& home, ReplicaDriver& driver, const Members& members, const Folders& folders)
      : home_(home), driver_(driver), members_(members), folders_(folders) {}

  void open();  // call first, after ReplicaDriver::open()
  // Gives the event its cursor and time. Readers get it after the next commit.
  void raise(NodeEvent event);
  // Raises "joined" once for each new member. Call it after MemberDriver::update().
  void note_members();
  void forget(const NodeId& member);

  std::uint64_t cursor() const { return journal_->last(); }  // of the present
  // Returns a page of the events after `since`. It begins with "lost" if some have been dropped.
  EventsReply read(std::uint64_t since) const;
  // Answers once there is an event, or within a second after the timeout.
  void follow(const EventsRequest& request, ControlAnswer answer);
  void poll();  // call every turn

 private:
  // An event that still lacks its names: a listener may not read the index.
  struct Noted {
    NodeEvent event;
    FolderId folder = 0;
    ActorId writer;                   // zero: this node
    std::unique_ptr<Record> loser{};  // anybody can invent one, so its signature names the writer
  };
  struct Follower {
    std::uint64_t since = 0;
    Clock::time_point deadline;
    ControlAnswer answer;
  };
  void on_entry(FolderId folder, std::string_view path, const PathEntry& was,
                const PathEntry& is) override;
  void on_new_conflict(const Conflict& conflict) override;
  void before_commit() override;
  void append(const NodeEvent& event, std::uint64_t wall_ms);

  const Home& home_;
  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  std::optional<Journal> journal_;
  std::vector<Noted> noted_;  // since the last commit
  std::vector<Follower> followers_;
};

}  // namespace syncline
