#pragma once
#include <map>
#include <set>

#include "node/replica/barrier/positions.h"
#include "node/replica/health/health.h"
#include "node/replica/queries/catch_up.h"
#include "node/replica/queries/probes.h"
#include "node/replica/queries/settlements.h"

namespace syncline::core {

// The asking side of `syncline wait` (see Replica::start_wait()). A wait sends a Probe for a path's
// version to the peers, and ends when enough members have that version on their disks. If its goal
// says so, it first brings this node up to date (CatchUp). Probes is the answering side.
//
// A wait for a directory covers its whole *subtree*. It sends a Settle in the place of the Probe,
// and counts the answers in the same way (waits_subtree.cpp).
class Waits {
 public:
  Waits(Env& env, const MemberIds& members, Gossip& gossip, Trees& trees, const Health& health,
        Durability& durability, Positions& positions, Settlements& settlements)
      : env_(env),
        members_(members),
        gossip_(gossip),
        trees_(trees),
        health_(health),
        durability_(durability),
        positions_(positions),
        settlements_(settlements) {}

  // Returns the ID of a new wait, which exists until end(). A WaitOver notification reports its
  // result.
  Result<std::uint64_t> start(const PathKey& key, const WaitGoal& goal);
  WaitView view(std::uint64_t id) const;
  void end(std::uint64_t id) { waits_.erase(id); }

  // Call this when a peer has connected or become ready for users.
  void ask_again(const NodeId& peer);
  void tick();
  std::uint64_t next_tick_ms() const;

 private:
  // The further state of a wait for a subtree.
  struct Subtree {
    enum class Step : std::uint8_t { starting, flushing, asking } step = Step::starting;
    Request flush{};
    std::string old_files_cursor{};  // see OldFiles::find_below()
    std::uint64_t flush_ms = 0;      // when to leave Step::starting
    // Set from the end of the CatchUp until this disk is known to have the peers' files.
    std::optional<AppliedCheck> own_check{};
    bool has_checked = false;
    // The peers whose own changes the CatchUp has covered; unset until it has ended.
    std::optional<std::set<NodeId>> heard{};
  };
  struct Wait {
    std::uint64_t id = 0;
    Probe probe;  // its version ID (`dot`) is zero until the path's version is known
    WaitGoal goal;
    // The members that have the version, that will never have it, and that are not waited for.
    std::set<NodeId> have{}, never{}, absent{};
    std::set<NodeId> unsupported{};  // those in `never` whose disk cannot store the path
    Durability::Ticket own_sync = 0;
    std::map<NodeId, Request> requests{};
    std::uint64_t started_ms = 0;
    std::unique_ptr<CatchUp> catch_up{};  // null once this disk has caught up
    bool has_begun = false, over = false, done = false, is_missing = false;
    std::optional<Subtree> subtree{};
    std::string refusal{};
    bool has_begun_asking() const {
      return subtree ? subtree->step == Subtree::Step::asking : probe.dot.seq != 0;
    }
  };
  std::string find_refusal(const FolderScope& folder, const std::string& path,
                           const WaitGoal& goal) const;
  static std::string old_file_refusal(const FolderScope& folder, const std::string& path);
  std::set<NodeId> everybody(const Wait& wait) const;
  bool needs_second_copy() const;
  Status check_start(const PathKey& key, const WaitGoal& goal) const;
  bool is_filling(const NodeId& member) const;
  bool begin(Wait& wait);
  void advance(Wait& wait);
  void advance_without_path(Wait& wait);
  void advance_catch_up(Wait& wait, const Tree& tree);
  void ask(Wait& wait, const NodeId& peer);
  void on_answer(Wait& wait, const NodeId& peer, const Result<ProbeAnswer>& answer);
  void advance_subtree(Wait& wait, Tree& tree);
  bool has_no_old_files(Wait& wait, const Tree& tree);
  void on_flushed(Wait& wait, Coverage coverage);
  bool has_checked_own_disk(Wait& wait, Tree& tree);
  void ask_to_settle(Wait& wait, const NodeId& peer);
  void on_settled(Wait& wait, const NodeId& peer, const Result<Settled>& answer);
  void count_own_copy(Wait& wait);
  void count(Wait& wait);
  void finish(Wait& wait);

  Env& env_;
  const MemberIds& members_;
  Gossip& gossip_;
  Trees& trees_;
  const Health& health_;
  Durability& durability_;
  Positions& positions_;
  Settlements& settlements_;
  std::map<std::uint64_t, Wait> waits_;
  std::uint64_t last_id_ = 0;
};

}  // namespace syncline::core
