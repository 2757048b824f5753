#pragma once
#include "node/replica/contents/content_server.h"

namespace syncline::core {

// The parts that handle one folder's bytes by hash.
struct Contents {
  Contents(FolderScope& folder, const Peers& peers, Wants& wants, const DeltaCache& deltas,
           const Tasks& tasks, ContentServer::IsScheduled is_scheduled)
      : fetcher(folder, peers, wants, locks),
        history(folder),
        kept(folder, fetcher, history, tasks),
        server(folder, fetcher, locks, kept, deltas, std::move(is_scheduled)) {}

  StagingLocks locks;
  Fetcher fetcher;
  HistoryStore history;
  KeptVersions kept;
  ContentServer server;
};

}  // namespace syncline::core
