#include "node/folder/tree_origin.h"

#include "protocol/codec.h"

namespace syncline {

static std::string tree_name(FolderId folder) { return "tree/" + std::to_string(folder); }

static std::optional<Fingerprint> known_tree(const Index& index, FolderId folder) {
  const auto value = index.meta(tree_name(folder));
  if (!value || value->empty()) return std::nullopt;
  Reader r(*value);
  Fingerprint print;
  print.inode = r.u64(), print.mtime_ns = static_cast<std::int64_t>(r.u64());
  return r.done() ? std::optional(print) : std::nullopt;
}

static void put_tree(Index& index, FolderId folder, const Fingerprint& print) {
  Writer w;
  w.u64(print.inode), w.u64(static_cast<std::uint64_t>(print.mtime_ns));
  index.put_meta(tree_name(folder), w.data());
}

TreeOrigin tree_origin(const Index& index, FolderId id, Folder& folder) {
  const auto known = known_tree(index, id);
  const auto found = folder.marker_print();
  if (!known || !found) return TreeOrigin::known;
  if (known->inode == 0) return TreeOrigin::unsynced;
  // A loss of power may have taken the marker's latest mtime. But 0 is restore_marker()'s: on a new
  // disk, the new marker may well have the inode number of the old one.
  const bool is_older =
      found->mtime_ns < known->mtime_ns && (found->mtime_ns == 0 || !index.after_power_loss());
  return found->inode != known->inode || is_older ? TreeOrigin::replaced : TreeOrigin::known;
}

// The marker changes before the index does: a marker younger than the index knows is no copy.
void mark_tree_known(Index& index, FolderId id, Folder& folder) {
  const auto print = folder.renew_marker(known_tree(index, id).value_or(Fingerprint{}));
  if (print) put_tree(index, id, *print);
}

void mark_tree_unsynced(Index& index, FolderId id) { put_tree(index, id, Fingerprint{}); }

void clear_tree_mark(Index& index, FolderId id) { index.put_meta(tree_name(id), ""); }

}  // namespace syncline
