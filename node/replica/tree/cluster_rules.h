#pragma once
#include <optional>

#include "node/replica/api/stored_rules.h"
#include "node/replica/contents/fetcher.h"

namespace syncline::core {

// Makes a send-only folder obey the cluster's ignore file, which it does not apply. The class
// fetches that file, and stores it in the index, where IgnoreFollower finds it. So such a folder
// has two lists: its own file, and then the cluster's. Its own does not count if it is an earlier
// version of the cluster's, so that a rule which the cluster has removed is gone here, too.
class ClusterRules {
 public:
  ClusterRules(FolderScope& folder, Fetcher& fetcher);

  // Sets FolderScope::awaits_cluster_rules.
  void tick();
  // True if the folder obeys its own ignore file, and what is stored of the cluster's.
  bool is_in_effect() const;
  // Lists why the cluster's rules are not all in effect.
  void append_to(std::vector<ProblemView>& views) const;

 private:
  void fetch(const Record& version);
  void on_fetched(const Content& file, const FetchResult& result);
  void read_staged(const Content& file);
  void on_failure(std::string why, ProblemKind kind);
  IgnoreSources sources_for(const PathEntry& entry) const;
  void store(const Hash128& hash, BytesView text);

  FolderScope& folder_;
  Fetcher& fetcher_;
  IgnoreSources wanted_{}, stored_{};  // without `own`
  // The attempts to get the cluster's file.
  struct Attempts {
    std::uint64_t retry_ms = 0;
    unsigned failures = 0;
    bool is_denied = false;  // no member has the file, so the folder goes on without it meanwhile
    std::optional<ProblemView> problem{};
  };
  Attempts attempts_;
};

}  // namespace syncline::core
