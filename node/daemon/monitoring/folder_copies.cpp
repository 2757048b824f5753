#include "node/daemon/monitoring/folder_copies.h"

namespace syncline {

bool syncs_folder(const Links& links, const NodeId& peer, FolderId folder) {
  const Report* report = links.report_of(peer);
  return report && std::ranges::count(report->folders, folder) > 0;
}

std::vector<NodeId> members_without(FolderId folder, const Members& members, const Links& links) {
  std::vector<NodeId> peers = members.peers();
  std::erase_if(peers, [&](const NodeId& peer) {
    return !links.report_of(peer) || syncs_folder(links, peer, folder);
  });
  return peers;
}

std::string peer_with_unknown_files(FolderId folder, const Replica& replica, const Links& links) {
  for (const PeerView& peer : replica.peers()) {
    if (!peer.linked || !syncs_folder(links, peer.node, folder)) continue;
    const std::string& state = links.report_of(peer.node)->state;
    const bool is_scanning = peer.role.halted && state != state_name(NodeState::stopped) &&
                             state != state_name(NodeState::paused);
    if (is_scanning || (!replica.role().fully_synced && peer.ahead > 0)) return peer.name;
  }
  return "";
}

std::vector<NodeId> members_declining(FolderId folder, const Members& members, const Links& links) {
  std::vector<NodeId> declining;
  for (const NodeId& peer : members.peers()) {
    const Report* report = links.report_of(peer);
    if (report && std::ranges::count(report->declined, folder) > 0) declining.push_back(peer);
  }
  return declining;
}

std::vector<std::string> missing_folders(const Folders& folders, const Members& members,
                                         const Links& links) {
  const std::vector<FolderId> declined = folders.declined();
  std::vector<std::string> names;
  for (const ClusterFolder& f : folders.cluster_folders()) {
    if (folders.find(f.id) || std::ranges::count(declined, f.id) > 0) continue;
    const auto syncs_it = [&](const NodeId& peer) { return syncs_folder(links, peer, f.id); };
    if (std::ranges::any_of(members.peers(), syncs_it)) names.push_back(f.name);
  }
  return names;
}

FolderPlace place_on_peers(const std::string& name, const Members& members, const Links& links) {
  for (const NodeId& peer : members.peers()) {
    const Report* report = links.report_of(peer);
    if (!report) continue;
    const auto place = std::ranges::find(report->places, name, &FolderPlace::name);
    if (place != report->places.end()) return *place;
  }
  return {name, ""};
}

std::vector<FolderPlace> places_for_peers(const StatusReply& status, const Folders& folders,
                                          const Links& links) {
  std::vector<FolderPlace> places;
  for (const auto& folder : folders.all()) {
    const auto misses_it = [&](const PeerStatus& peer) {
      const Report* report = links.report_of(peer.id);
      return report && std::ranges::count(report->folders, folder->id()) == 0 &&
             std::ranges::count(report->declined, folder->id()) == 0;
    };
    if (!folder->home.removing && std::ranges::any_of(status.peers, misses_it))
      places.push_back({folder->home.name, folder->path()});
  }
  return places_that_fit(std::move(places));
}

std::vector<FolderPlace> folders_after_the_first(const Folders& folders, const Members& members,
                                                 const Links& links) {
  std::vector<FolderPlace> places;
  for (const auto& folder : folders.all()) {
    if (folder != folders.all().front() && !folder->home.removing)
      places.push_back({folder->home.name, folder->path()});
  }
  for (const ClusterFolder& folder : folders.cluster_folders()) {
    const auto syncs_it = [&](const NodeId& peer) { return syncs_folder(links, peer, folder.id); };
    if (!folders.id_of(folder.name) && std::ranges::any_of(members.peers(), syncs_it))
      places.push_back(place_on_peers(folder.name, members, links));
  }
  return places;
}

void count_copies(StatusReply& s, const Folders& folders, const Links& links) {
  const auto count = [&](bool is_synced_here, const auto& syncs_it) {
    std::uint64_t copies = is_synced_here && s.fully_synced;
    std::uint64_t persistent = s.ephemeral ? 0 : copies;
    for (const PeerStatus& peer : s.peers) {
      if (!peer.fully_synced || !syncs_it(peer)) continue;
      ++copies;
      persistent += !peer.ephemeral;
    }
    s.fully_synced_copies = std::min(s.fully_synced_copies, copies);
    s.persistent_copies = std::min(s.persistent_copies, persistent);
  };
  s.fully_synced_copies = s.persistent_copies = UINT64_MAX;
  // Every member has the founding folder for as long as that has no record.
  count(true, [](const PeerStatus&) { return true; });
  for (const ClusterFolder& f : folders.cluster_folders()) {
    const auto syncs_it = [&](const PeerStatus& p) { return syncs_folder(links, p.id, f.id); };
    const bool is_synced_here = folders.id_of(f.name) == f.id;
    if (is_synced_here || std::ranges::any_of(s.peers, syncs_it)) count(is_synced_here, syncs_it);
  }
}

}  // namespace syncline
