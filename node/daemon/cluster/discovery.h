#pragma once
#include "node/daemon/cluster/links.h"
#include "node/link/datagram_resolver.h"
#include "node/membership/name_lookups.h"

namespace syncline {

// Finds the other members for as long as the node runs. Each round reads the key file, resolves the
// names in `discover`, and sends a join request to every address without a link. See MEMBERSHIP.md,
// "Discovery".
class Discovery {
 public:
  Discovery(const Home& home, Loop& loop, ReplicaDriver& driver, MemberDriver& members,
            Admissions& admissions, Links& links);

  void start();  // reads the key file at once; the first join requests follow when the loop runs
  // Returns what is wrong with the key file or the names, or "".
  std::string problem() const;
  // Returns a line for `status` if other users can read the key file, or "".
  const std::string& mode_problem() const { return mode_problem_; }
  // True if the key file holds a good key, but of another cluster.
  bool has_foreign_key() const { return has_foreign_key_; }

 private:
  void begin_round();
  void read_key();
  void check_key_mode();
  void take_answers();
  void take_answer(const std::string& name, const Result<std::vector<Endpoint>>& answer);
  std::string self_trouble(const std::string& name, const NameLookups::Addresses& found) const;
  bool is_own(const std::string& address) const;
  void forget_old_troubles();
  void request_join(const std::string& address);
  Status meet(const std::string& address, const JoinAttempt& attempt, BytesView reply);
  void note(const std::string& subject, const std::string& trouble);

  const Home& home_;
  ReplicaDriver& driver_;
  MemberDriver& members_;
  Admissions& admissions_;
  Links& links_;
  Loop::Alarm &round_alarm_, &answer_alarm_;
  Resolver resolver_;
  std::optional<Token> key_;  // the last good one in the key file
  bool has_foreign_key_ = false;
  std::string mode_problem_;
  NameLookups lookups_;
  std::set<std::string> requesting_;  // addresses; at most limits::members
  std::set<std::string> echoes_;      // listed addresses at which this node has answered itself
  // What was logged last about the key file, a name or an address, so that it is logged once.
  std::map<std::string, std::string> troubles_;
};

}  // namespace syncline
