#pragma once
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/node.h"

namespace syncline::sim {

// Plays the users whose session files are in the disposable folder (Conditions::sessions), and
// checks that an ended session stays ended, that no other session ends, and that all nodes agree.
// A session's name is used only once, as in a real application.
class Sessions {
 public:
  static constexpr const char* kChecker = "sessions end only by logging out, and for good";

  Sessions(World& world, const std::vector<std::unique_ptr<Node>>& nodes)
      : world_(world), nodes_(nodes) {}

  static bool does(Verb verb) { return verb >= Verb::log_in && verb <= Verb::log_out; }
  void perform(const Step& step);
  // Call this before a step that may make a node forget what it has just done.
  void before_setback(const Step& step);
  // Call this once the members have converged.
  void check(const std::vector<Node*>& members) const;

 private:
  struct Session {
    std::string bytes;  // of the latest write
    bool has_ended = false;
    // A race or a setback allows both outcomes, so the nodes only have to agree.
    bool may_end = false, may_last = false;
    std::map<std::size_t, std::uint64_t> used_us{};  // by node: its latest step
  };

  World& world_;
  const std::vector<std::unique_ptr<Node>>& nodes_;
  std::map<std::string, Session> sessions_;
};

}  // namespace syncline::sim
