#pragma once
#include <optional>

#include "node/replica/contents/fetcher.h"

namespace syncline::core {

// Makes a send-only folder obey the cluster's ignore file, which it does not apply. The class
// fetches that file, and stores its rules in the index, where IgnoreFollower finds them. The file
// stays out of the folder, because a deploy with `rsync --delete` would remove it, and that
// deletion would take the rules from all servers.
class ClusterRules {
 public:
  ClusterRules(FolderScope& folder, Fetcher& fetcher);

  // Sets FolderScope::obeyed_rules.
  void tick();
  // True while the folder's rules are more than those of its own ignore file.
  bool has_rules() const { return !text_.empty(); }
  // Lists why the cluster's rules are not all in effect.
  void append_to(std::vector<ProblemView>& views) const;

 private:
  void fetch(const Record& version);
  void on_fetched(const Content& file, const FetchResult& result);
  void read_staged(const Content& file);
  void on_failure(std::string why, ProblemKind kind);
  void store(const Hash128& hash, std::string text);
  bool is_in_effect() const;

  FolderScope& folder_;
  Fetcher& fetcher_;
  std::string text_;               // as stored under cluster_rules_key()
  Hash128 wanted_{};               // of the ignore file that is not applied here, or zero
  std::optional<Hash128> stored_;  // of the file that `text_` stands for
  // The attempts to get the file `wanted_`.
  struct Attempts {
    std::uint64_t retry_ms = 0;
    unsigned failures = 0;
    bool is_denied = false;  // no member has the file, so the folder goes on without it meanwhile
    std::optional<ProblemView> problem{};
  };
  Attempts attempts_;
};

}  // namespace syncline::core
