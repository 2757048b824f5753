#pragma once
#include <vector>

#include "protocol/ignore.h"
#include "tests/sim/checkers.h"

namespace syncline::sim {

// Decides which paths may differ between nodes, and checks the rules for those paths. They are
// ignored paths, and changes in send-only or receive-only folders. Uses Syncline's own ignore
// matcher, which a property test compares with rsync.
class Exemptions {
 public:
  // `reference` is a node that sends and receives. Both arguments must outlive this object.
  Exemptions(World& world, const NodeView& reference);

  // Returns whether any rules that the schedule ever wrote ignore `path`. Also true for what
  // may come back on purpose under Conditions::careful: an access rule, and a restored path.
  bool was_ignored(const std::string& path) const;
  // Returns whether `node` may differ from the reference at `path`.
  bool is_exempt(const std::string& path, const NodeView& node) const;
  // Checks three rules. A send-only folder shows only its own changes. Changes in a receive-only
  // folder stay there and do not spread. Neither do changes to ignored paths.
  void check(const std::vector<NodeView>& nodes) const;

 private:
  IgnoreRules rules_in(const Tree& tree) const;
  bool has_ignored(const IgnoreRules& rules, const Tree& tree, const std::string& path) const;
  const Write* last_write(std::size_t node, const std::string& path) const;
  bool may_have_left(std::size_t node, const std::string& path,
                     const std::optional<State>& state) const;
  void check_sender(const NodeView& node) const;
  void check_receiver(const NodeView& node) const;
  void check_leaks(const NodeView& node) const;
  void check_ignored(const NodeView& node, const std::vector<NodeView>& nodes) const;

  World& world_;
  const NodeView& reference_;
  std::vector<IgnoreRules> rules_;  // All rules that the schedule wrote.
  IgnoreRules last_;                // The rules in force at the end.
};

}  // namespace syncline::sim
