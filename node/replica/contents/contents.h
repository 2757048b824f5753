#pragma once
#include "node/replica/contents/content_server.h"

namespace syncline::core {

// Groups the parts that fetch, keep and serve the file contents of one folder. They all identify
// contents by their hash, and not by a path.
struct Contents {
  Contents(FolderScope& folder, const Peers& peers, Wants& wants, const DeltaCache& deltas,
           const Tasks& tasks)
      : partners(folder, peers, wants, locks),
        fetcher(folder, peers, wants, locks, partners),
        history(folder, peers, tasks, fetcher),
        kept(folder, fetcher, history, tasks),
        server(folder, kept, deltas, partners) {}

  StagingLocks locks;
  Partners partners;
  Fetcher fetcher;
  HistoryStore history;
  KeptVersions kept;
  ContentServer server;

  void check_invariants(InvariantReport& report, const Tasks& tasks) const {
    locks.check_invariants(report, tasks);
    fetcher.check_invariants(report);
    history.ages.check_invariants(report);
    server.check_invariants(report);
  }
};

}  // namespace syncline::core
