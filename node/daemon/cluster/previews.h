#pragma once
#include "node/daemon/drivers/replica_driver.h"
#include "node/home/home.h"
#include "node/loop/scheduler.h"
#include "node/server/control_server.h"
#include "protocol/ignore.h"
#include "protocol/preview.h"

// The running node's share of `--dry-run`. Call these on the loop's thread.
namespace syncline {

// Looks up the live versions of canonical paths. The node need not sync the folder. Gives
// hashes only with the cluster's `hash_key`. `rules` are the cluster's.
PreviewAnswer preview_versions(ReplicaDriver& driver, FolderId folder,
                               const std::vector<std::string>& paths, const IgnoreRules& rules,
                               const std::optional<Key32>& hash_key);

// Walks `folder` on a worker, and answers with a PreviewReply or an error. `driver` must outlive
// `scheduler`. `awaited_peer` names a server whose files the index may still lack, or is empty.
// With one, the answer is Error::busy, unless a folder without files is about to be added.
void preview_folder(const HomeFolder& folder, bool adopts_times, const std::string& awaited_peer,
                    ReplicaDriver& driver, const Key32& hash_key, WorkScheduler& scheduler,
                    ControlAnswer answer);

}  // namespace syncline
