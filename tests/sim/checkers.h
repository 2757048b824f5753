#pragma once
#include <functional>

#include "node/replica/api/folder_mode.h"
#include "protocol/messages.h"
#include "storage/index/index.h"
#include "tests/sim/world.h"

// The checkers judge a finished simulation. They share no code with the merge or the replica: they
// compare a node only with other nodes and with the History.
namespace syncline::sim {

struct ConflictView {
  std::string path, key;  // key: folder, path and the loser's dot
  bool resolved = false;
  std::optional<State> loser;  // nullopt if the loser's bytes are missing.
  std::optional<State> past;   // The loser of a resolved conflict, if the history has its bytes.
  bool forgiven = false;       // A power loss excuses the missing bytes.
};

// The final state of one node.
struct NodeView {
  std::string name;
  std::size_t number = 0;
  FolderMode mode = FolderMode::send_receive;
  std::uint64_t rules_since_us = 0;  // When the current ignore rules took effect.
  bool windows = false;
  std::set<std::string> unsupported;  // See Node::unsupported().
  Tree tree;
  std::vector<ConflictView> conflicts;  // resolved ones too
  std::vector<LogItem> log;             // every live entry of every actor
  std::vector<std::string> strays;      // Orphaned files in .syncline.
};

void check_all(World& world, std::vector<NodeView> nodes);

// Sees every version that a node sends. Checks that no dot is used twice, and that version vectors
// claim only what their node holds.
class DotRegister {
 public:
  void saw(World& world, const std::string& node, const Entries::Item& item);
  const std::map<Dot, LogItem>& seen() const { return seen_; }
  // check_claims() requires that `index` holds each sent item that its vector covers, or a
  // successor of the item. `is_overwritten` excuses an item if another node has a successor and
  // `index` knows that it lacks that successor.
  using Overwritten = std::function<bool(const Index& index, const LogItem& item)>;
  void check_claims(World& world, const std::string& node, const Index& index,
                    const Overwritten& is_overwritten) const;

 private:
  bool lacks_what_overwrote(const Index& index, const Record& r) const;
  bool lacks_what_overwrote(const Index& index, const Conflict& c) const;
  bool may_be_collected(const Index& index, const Record& r) const;
  bool may_be_collected(const Index& index, const Conflict& c) const;

  std::map<Dot, LogItem> seen_;
};

// Checks back-pressure: the bytes that one node has requested from another, and not yet received,
// must stay bounded.
class DebtRegister {
 public:
  void asked(World& world, std::size_t asker, std::size_t of, const Want& want);
  void answered(std::size_t asker, std::size_t by, std::uint64_t want);
  bool is_open(std::size_t asker, std::size_t of) const {
    return open_.contains({asker, of}) && open_.at({asker, of}).total > 0;
  }
  // Drops the open requests of a broken link.
  void forget(std::size_t asker, std::size_t of) { open_.erase({asker, of}); }

 private:
  struct Debt {
    std::map<std::uint64_t, std::uint64_t> bytes;  // by want
    std::uint64_t total = 0;
  };
  std::map<std::pair<std::size_t, std::size_t>, Debt> open_;
};

}  // namespace syncline::sim
