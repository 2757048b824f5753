#include "node/daemon/commands/folder/folder_commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>

#include "node/daemon/monitoring/folder_copies.h"
#include "protocol/ignore.h"

namespace syncline {

// A record can overtake the report in which its writer says that it syncs the new folder. So the
// writer counts as syncing it until it says that it has removed it.
bool FolderCommands::is_kept_by_founder(FolderId folder) const {
  const ActorId actor = driver_.index().peek(kClusterFolder, folder_path(folder))->live->dot.actor;
  const NodeId founder = driver_.replica().node_of(actor);
  return std::ranges::count(members_.peers(), founder) > 0 &&
         std::ranges::count(members_declining(folder, members_, links_), founder) == 0;
}

// Returns the members that are down and may have the folder's ignore file, if no connected one has.
std::vector<NodeId> FolderCommands::absent_holders_of_rules(FolderId folder,
                                                            const std::string& directory) const {
  const auto live = driver_.index().get(folder, kIgnoreFile).value_or(PathEntry{}).live;
  if (!live || live->content.kind != Kind::file) return {};
  // A copy of the folder may bring the file along. The folder's first scan checks its contents.
  std::error_code error;
  const auto own = std::filesystem::path(directory) / kIgnoreFile;
  if (std::filesystem::file_size(own, error) == live->content.size) return {};
  const NodeId writer = driver_.replica().node_of(live->dot.actor);
  std::vector<NodeId> holders;
  for (const NodeId& peer : members_.peers()) {
    const Report* report = links_.report_of(peer);
    const bool syncs = syncs_folder(links_, peer, folder);
    const bool receives = syncs && std::ranges::count(report->send_only, folder) == 0;
    if (is_linked(peer) && (receives || peer == writer)) return {};
    if (!is_linked(peer) && (syncs || !report)) holders.push_back(peer);
  }
  return holders;
}

Result<ClusterFolder> FolderCommands::choose_generation(const std::string& name,
                                                        const std::string& directory) const {
  const std::vector<NodeId> peers = members_.peers();
  const auto is_synced = [&](FolderId id) {
    return std::ranges::any_of(peers, [&](const NodeId& p) { return syncs_folder(links_, p, id); });
  };
  const ClusterFolder latest = folders_.latest_generation(name);
  // A node that has just joined has the peers' reports before it has all records.
  for (std::uint32_t later = kMaxFolderGenerations; later > latest.generation; --later)
    if (is_synced(folder_id_of(name, later))) return folders_.generation_of(name, later);
  // A new folder keeps its server out of service until it has the cluster's ignore rules.
  if (const auto holders = absent_holders_of_rules(latest.id, directory);
      !holders.empty() && driver_.replica().role().fully_synced)
    return fail(Error::Code::refused,
                fmt::format("no connected server can send the {} of {}, and this server would be "
                            "out of service without it; copy that file into the directory, or "
                            "start or evict {}, and try again",
                            kIgnoreFile, name, fmt::join(members_.names_of(holders), ", ")));
  if (!folders_.has_record(latest.id) || is_synced(latest.id)) return latest;
  std::vector<NodeId> silent = peers;
  std::erase_if(silent, [&](const NodeId& peer) { return links_.report_of(peer) != nullptr; });
  if (!silent.empty() && driver_.replica().has_had_folder(latest.id))
    return fail(Error::Code::refused,
                fmt::format("cannot tell whether {} still syncs the earlier folder {}; start or "
                            "evict the servers that are down, or choose another name with --name",
                            fmt::join(members_.names_of(silent), ", "), name));
  if (!silent.empty() || is_kept_by_founder(latest.id)) return latest;
  if (latest.generation == kMaxFolderGenerations)
    return fail(Error::Code::full,
                name + " has been used too often; choose another name with --name");
  return folders_.generation_of(name, latest.generation + 1);
}

}  // namespace syncline
