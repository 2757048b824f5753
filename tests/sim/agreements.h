#pragma once
#include <vector>

#include "tests/sim/world.h"

namespace syncline::sim {

// Checks that an old copy is never news: once the nodes have agreed on a tree, only applications
// change it. No rollback may remove a file, replace it by older bytes, or bring a deleted one back.
class Agreements {
 public:
  explicit Agreements(World& world) : world_(world) {}

  // Call when all nodes show this tree, and nothing is on its way.
  void add(Tree tree);
  // Judges the tree on which the nodes agree at the end.
  void check(const Tree& last) const;

 private:
  struct Agreement {
    Tree tree;
    std::size_t writes = 0;           // of the history until then
    std::set<std::string> unheard{};  // paths that were gone before a node had read them
  };
  void check_path(const Agreement& agreed, const Tree& last, const std::string& path) const;

  World& world_;
  std::vector<Agreement> agreed_;
};

}  // namespace syncline::sim
