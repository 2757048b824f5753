#pragma once
#include "node/daemon/commands/explain/explainer.h"
#include "node/daemon/drivers/member_driver.h"
#include "node/daemon/folders/folders.h"
#include "node/server/file_source.h"

namespace syncline {

// Holds the clients that wait for other members: `wait`, and reads of files that are not here.
class ClientRequests final : public FileSource {
 public:
  ClientRequests(const Home& home, Loop& loop, ReplicaDriver& driver, const Members& members,
                 const Folders& folders, const Links& links, Explainer& explainer);

  void wait(const WaitRequest& request, ControlAnswer answer);
  Result<std::unique_ptr<File>> open(const std::string& folder, std::string& path) override;
  Result<Bytes> read_kept(const std::string& folder, const Hash128& hash, std::uint64_t offset,
                          std::size_t size) override;
  void find(const std::string& folder, const std::string& path, FindAnswer answer) override;
  // These answer the clients, after the effects WaitOver and FindOver.
  void end_wait(std::uint64_t id);
  void end_find(std::uint64_t id);
  // Returns whether a single dead member would hold up a client.
  bool need_every_member() const;

 private:
  using Place = std::pair<FolderId, std::string>;
  struct PendingWait {
    Place place;
    ControlAnswer answer;
    Clock::time_point deadline;
    WaitGoal goal;
    std::shared_ptr<void> ticket;  // a copy of tickets_
    // The path was given with a final slash, so a symlink there stands for its target, too.
    bool follows_symlinks = false;
    std::size_t symlinks_followed = 0;
    std::set<NodeId> without_symlinks{};  // the members that have not confirmed one of them
  };
  struct PendingFind {
    Place place;
    std::vector<FindAnswer> answers;
  };
  using Waits = std::vector<PendingWait>;

  Result<Place> place_of(const WaitRequest& request) const;
  void read_path(const Place& place, Waits waits);
  void on_path_read(const Place& place, Waits waits, bool conclusive);
  void read_again();
  Result<Place> target_of(const Place& symlink, const std::string& target) const;
  bool follow_symlink(PendingWait& wait, const WaitView& view);
  void expire_waits();
  void time_out(PendingWait wait, WaitReply reply);
  bool may_log();
  bool is_cut_off(std::size_t silent) const;

  const Home& home_;
  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  const Links& links_;
  Explainer& explainer_;
  Loop::Alarm& wait_alarm_;
  Loop::Alarm& retry_alarm_;
  // The waits that came during a read of their path. The read's callback owns them.
  std::map<Place, std::weak_ptr<Waits>> behind_read_;
  std::map<Place, Waits> behind_writer_;
  const std::shared_ptr<void> tickets_ = std::make_shared<char>();  // counts all PendingWaits
  std::map<std::uint64_t, PendingWait> waits_;
  std::map<std::uint64_t, PendingFind> finds_;
  Clock::time_point next_log_at_{};
};

}  // namespace syncline
