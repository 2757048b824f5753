#include "node/daemon/commands/folder_generations.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "node/daemon/monitoring/folder_copies.h"

namespace syncline {

// A record can overtake the report in which its writer says that it syncs the new folder. So the
// writer counts as syncing it until it says that it has removed it.
static bool is_kept_by_founder(FolderId folder, ReplicaDriver& driver, const Members& members,
                               const Links& links) {
  const ActorId actor = driver.index().peek(kClusterFolder, folder_path(folder))->live->dot.actor;
  const NodeId founder = driver.replica().node_of(actor);
  return std::ranges::count(members.peers(), founder) > 0 &&
         std::ranges::count(members_declining(folder, members, links), founder) == 0;
}

Result<ClusterFolder> choose_generation(const std::string& name, ReplicaDriver& driver,
                                        const Members& members, const Folders& folders,
                                        const Links& links) {
  const std::vector<NodeId> peers = members.peers();
  const auto is_synced = [&](FolderId id) {
    return std::ranges::any_of(peers, [&](const NodeId& p) { return syncs_folder(links, p, id); });
  };
  const ClusterFolder latest = folders.latest_generation(name);
  // A node that has just joined has the peers' reports before it has all records.
  for (std::uint32_t later = kMaxFolderGenerations; later > latest.generation; --later)
    if (is_synced(folder_id_of(name, later))) return folders.generation_of(name, later);
  if (!folders.has_record(latest.id) || is_synced(latest.id)) return latest;
  std::vector<NodeId> silent = peers;
  std::erase_if(silent, [&](const NodeId& peer) { return links.report_of(peer) != nullptr; });
  if (!silent.empty() && driver.replica().has_had_folder(latest.id))
    return fail(Error::Code::refused,
                fmt::format("cannot tell whether {} still syncs the earlier folder {}; start or "
                            "evict the servers that are down, or choose another name with --name",
                            fmt::join(members.names_of(silent), ", "), name));
  if (!silent.empty() || is_kept_by_founder(latest.id, driver, members, links)) return latest;
  if (latest.generation == kMaxFolderGenerations)
    return fail(Error::Code::full,
                name + " has been used too often; choose another name with --name");
  return folders.generation_of(name, latest.generation + 1);
}

}  // namespace syncline
