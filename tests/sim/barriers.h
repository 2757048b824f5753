#pragma once
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/node.h"

namespace syncline::sim {

// Plays the web servers that ask for barriers, and checks the two promises against the History:
//  - "barrier": after the answer `current`, the disk shows what linked nodes had written before.
//  - "no short file": a chunk that is not refused is appended to all chunks before it.
class BarrierChecker {
 public:
  BarrierChecker(World& world, std::vector<std::unique_ptr<Node>>& nodes)
      : world_(world), nodes_(nodes) {}

  static bool does(Verb verb) { return verb == Verb::request || verb == Verb::chunk; }
  void perform(const Step& step);
  void on(std::size_t node, const BarrierOver& over);
  void on_link_changed(std::size_t node, std::size_t peer);
  // Makes the chunks that still wait end without a write.
  void end_uploads() { uploads_ended_ = true; }

 private:
  struct Request {
    Step step;
    Visit visit;
    std::uint64_t starts = 0;  // of its node
    std::uint64_t started_us = 0;
    std::size_t writes = 0;            // in the History at that time
    std::vector<std::size_t> peers{};  // that were linked
  };
  // One client that sends the chunks of one file, each after the answer to the one before.
  struct Upload {
    std::uint64_t client = 0;
    std::optional<std::size_t> content{};                             // after the last chunk
    std::size_t node = 0;                                             // that took it
    std::vector<std::uint64_t> starts{};                              // of all nodes then
    std::optional<std::pair<std::size_t, std::uint64_t>> waits_on{};  // a node, and its start
    bool is_given_up = false;
  };

  void ask(const Step& step, const Visit& visit);
  void check_view(const Request& request);
  bool is_promised(const Request& request, const Write& write) const;
  bool shows(Node& node, const Write& write) const;
  void append(const Request& request);
  bool is_remembered(const Upload& upload) const;

  World& world_;
  std::vector<std::unique_ptr<Node>>& nodes_;
  std::map<std::pair<std::size_t, std::uint64_t>, Request> requests_;  // by node and id
  std::map<std::string, Upload> uploads_;
  std::map<std::pair<std::size_t, std::size_t>, std::uint64_t> link_changed_us_;
  std::uint64_t last_client_ = 0;
  bool uploads_ended_ = false;
};

}  // namespace syncline::sim
