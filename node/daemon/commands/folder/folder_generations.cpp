#include "node/daemon/commands/folder/folder_generations.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>

#include "node/daemon/monitoring/folder_copies.h"
#include "protocol/ignore.h"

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

// Returns the members that are down and may have the folder's ignore file, if no connected one has.
static std::vector<NodeId> absent_holders_of_rules(FolderId folder, const std::string& directory,
                                                   ReplicaDriver& driver, const Members& members,
                                                   const Links& links) {
  const auto live = driver.index().get(folder, kIgnoreFile).value_or(PathEntry{}).live;
  if (!live || live->content.kind != Kind::file) return {};
  // A copy of the folder may bring the file along. The folder's first scan checks its contents.
  std::error_code error;
  const auto own = std::filesystem::path(directory) / kIgnoreFile;
  if (std::filesystem::file_size(own, error) == live->content.size) return {};
  const NodeId writer = driver.replica().node_of(live->dot.actor);
  const std::vector<PeerView> views = driver.replica().peers();
  std::vector<NodeId> holders;
  for (const NodeId& peer : members.peers()) {
    const auto view = std::ranges::find(views, peer, &PeerView::node);
    const bool is_linked = view != views.end() && view->linked;
    const Report* report = links.report_of(peer);
    const bool syncs = syncs_folder(links, peer, folder);
    const bool receives = syncs && std::ranges::count(report->send_only, folder) == 0;
    if (is_linked && (receives || peer == writer)) return {};
    if (!is_linked && (syncs || !report)) holders.push_back(peer);
  }
  return holders;
}

Result<ClusterFolder> choose_generation(const std::string& name, const std::string& directory,
                                        ReplicaDriver& driver, const Members& members,
                                        const Folders& folders, const Links& links) {
  const std::vector<NodeId> peers = members.peers();
  const auto is_synced = [&](FolderId id) {
    return std::ranges::any_of(peers, [&](const NodeId& p) { return syncs_folder(links, p, id); });
  };
  const ClusterFolder latest = folders.latest_generation(name);
  // A node that has just joined has the peers' reports before it has all records.
  for (std::uint32_t later = kMaxFolderGenerations; later > latest.generation; --later)
    if (is_synced(folder_id_of(name, later))) return folders.generation_of(name, later);
  // A new folder keeps its server out of service until it has the cluster's ignore rules.
  if (const auto holders = absent_holders_of_rules(latest.id, directory, driver, members, links);
      !holders.empty() && driver.replica().role().fully_synced)
    return fail(Error::Code::refused,
                fmt::format("no connected server can send the {} of {}, and this server would be "
                            "out of service without it; copy that file into the directory, or "
                            "start or evict {}, and try again",
                            kIgnoreFile, name, fmt::join(members.names_of(holders), ", ")));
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
