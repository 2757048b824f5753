#pragma once
#include <map>
#include <set>
#include <string>

#include "tests/sim/history.h"

namespace syncline::sim {

// Checks that no disk shows a file with less protection than it was written under, unless somebody
// has removed that protection on purpose (INVARIANTS.md, "Protection"). It looks only at trees. A
// schedule with Conditions::careful uses each file's path once, so a path stands for its file.
class Protection {
 public:
  static constexpr const char* kChecker = "a file keeps its protection";

  // Call with a node's tree before and after each step of its application. `is_watched` is false if
  // the node may miss the step's events, so that it takes a new directory for the old one.
  void on_application(std::size_t node, const Tree& before, const Tree& after, bool is_watched);
  // While `rm -r` is at work, the node's own application is to blame for what its disk shows.
  void begin_erosion(std::size_t node, const std::string& path) { eroding_.emplace(node, path); }
  void end_erosion(std::size_t node, const std::string& path) { eroding_.erase({node, path}); }
  // The directory's protection counts as removed on purpose.
  void lift(const std::string& directory) { lifted_.insert(directory); }

  // Returns a file that the tree exposes, and how, or "".
  std::string find_exposure(std::size_t node, const Tree& tree);
  // How often a file's protection has been found in place.
  std::uint64_t checked() const { return checked_; }

 private:
  struct Guard {
    std::string directory;
    bool is_rule = false;  // otherwise the directory's mode
  };

  std::map<std::string, std::vector<Guard>> guards_;  // by file
  std::set<std::string> made_, made_anew_, lifted_;   // directories
  std::set<std::pair<std::size_t, std::string>> eroding_;
  std::uint64_t checked_ = 0;
};

// Independent of the product's is_access_rule().
bool is_rule_name(std::string_view path);

}  // namespace syncline::sim
