// The steps of Folder::apply() that replace or remove the entry that is visible in the *tree*, the
// part of the folder that applications use. The new entry is built in the private directory
// staging/ and then *exchanged* with the old one, which so ends up in staging.
#include <fmt/format.h>

#include <cstdlib>

#include "protocol/rule.h"
#include "storage/folder/apply.h"

namespace syncline {

namespace names = folder_names;

Hash128 hash_for_name(const Content& content, const HashKey& key) {
  return content.kind == Kind::symlink ? key.hash(content.target) : content.hash;
}

std::string PathWriter::swap_name(std::uint64_t new_inode) {
  const std::string& path =
      request_.undoable && request_.moved() ? request_.moved()->path : request_.path;
  return names::swap({folder_.staging.next_number(), request_.keep == Keep::for_conflict, new_inode,
                      hash_for_name(request_.content, folder_.key),
                      hash_for_name(request_.expect.content, folder_.key), path,
                      request_.keep == Keep::in_history, request_.undoable});
}

// Returns whether the entry that left the tree is the expected old version. Sets `old_stat` to its
// stat, with FileType::other if it cannot be read.
bool PathWriter::is_old_entry_expected(const std::string& at, FileStat& old_stat) {
  const auto stat = folder_.fs.stat(at);
  old_stat = stat ? *stat : FileStat{};
  if (!stat || !is_as_expected(old_stat, request_.expect, true)) return false;
  if (old_stat.type == FileType::symlink) {
    const auto target = folder_.fs.read_link(at);
    if (!target) old_stat.type = FileType::other;
    return target && *target == request_.expect.content.target;
  }
  if (old_stat.type != FileType::file) return true;
  // A second write in the same clock tick leaves size and mtime unchanged, so hash a recent file.
  const bool young = std::abs(folder_.fs.now_ns() - old_stat.fingerprint.mtime_ns) <
                     folder_.fs.timestamp_tick_ns();
  if (request_.expect.fingerprint.is_exact() && !young) return true;
  const auto file = folder_.fs.open(at);
  if (!file) return false;
  const auto hashed = hash_file(**file, old_stat.fingerprint.size, folder_.key);
  return hashed && hashed->hash == request_.expect.content.hash;
}

// Returns whether an application has opened the old version for writing since guard() began to
// watch it.
bool PathWriter::has_writer(const Current& current, const FileStat& old_stat) {
  return current.guarded && current.file->guard_broken() &&
         old_stat.fingerprint.inode == current.stat.fingerprint.inode;
}

void PathWriter::swap_in(Built& built, Current& current) {
  if (!guard(current)) return discard(built);
  const std::string at = swap_name(built.fingerprint.inode);
  if (auto named = folder_.fs.replace(built.at, at); !named) {
    fail_with(named.error());
    return discard(built);
  }
  built.at = at;
  const auto exchanged =
      label(built).and_then([&] { return folder_.fs.exchange(at, request_.path); });
  // Some file systems, such as NFS, cannot exchange two entries atomically.
  if (RULE(swap_without_exchange, !exchanged && exchanged.error().code == Error::Code::unsupported))
    return swap_by_steps(built, current);
  if (!exchanged) {
    if (exchanged.error().code == Error::Code::not_found) {
      set(Outcome::changed);
    } else {
      fail_with(exchanged.error());
    }
    return discard(built);
  }
  FileStat old_stat;
  const bool expected = is_old_entry_expected(at, old_stat);
  if (has_writer(current, old_stat) && exchange_back(at, built))
    return set(Outcome::busy, "an application opened it for writing");
  record_applied(built);
  dispose(at, old_stat, expected, current, &built);
}

// Replaces the entry with two renames: the old one out, and the new one in. For a moment there is
// nothing at the path. A single rename over the path would avoid that, but it would destroy a file
// that an application has just put there.
void PathWriter::swap_by_steps(Built& built, Current& current) {
  const std::string aside = swap_name(built.fingerprint.inode);
  if (auto moved = folder_.fs.rename_new(request_.path, aside); !moved) {
    if (moved.error().code == Error::Code::not_found) {
      set(Outcome::changed);
    } else {
      fail_with(moved.error());
    }
    return discard(built);
  }
  // The path is empty now, so check only the old file's stat, and hash it later. A receive-only
  // folder (`yields`) must hash it now, because it has to put a changed file back.
  FileStat old = folder_.fs.stat(aside).value_or(FileStat{});
  const bool unchanged = request_.yields ? is_old_entry_expected(aside, old)
                                         : is_as_expected(old, request_.expect, true);
  const bool in_use = has_writer(current, old);
  if ((!unchanged || in_use) && put_back(aside, nullptr)) {
    set(in_use ? Outcome::busy : Outcome::changed);
    return discard(built);
  }
  if (old.type == FileType::directory) {
    const auto items = folder_.fs.list(aside);
    if ((!items || !items->empty()) && put_back(aside, nullptr)) {
      set(Outcome::not_empty);
      return discard(built);
    }
  }
  const auto placed = folder_.fs.rename_new(built.at, request_.path);
  if (!placed && put_back(aside, nullptr)) {
    fail_with(placed.error());
    return discard(built);
  }
  // If neither entry could be moved to the path, an application has created something there
  // meanwhile.
  if (placed) {
    record_applied(built);
  } else {
    set(Outcome::vacated);
  }
  FileStat old_stat;
  const bool expected = is_old_entry_expected(aside, old_stat);
  dispose(aside, old_stat.type == FileType::other ? old : old_stat, expected, current, nullptr);
  if (!placed) discard(built);
}

void PathWriter::remove_visible(Current& current) {
  if (const std::string at = take_out(current); !at.empty()) finish_removal(at, current);
}

std::string PathWriter::take_out(Current& current) {
  if (!guard(current)) return "";
  std::string at = swap_name(0);
  const Status moved = folder_.fs.rename_new(request_.path, at);
  if (moved) return at;
  if (moved.error().code == Error::Code::not_found) {
    set(Outcome::changed);
  } else {
    fail_with(moved.error());
  }
  return "";
}

void PathWriter::finish_removal(const std::string& at, const Current& current) {
  FileStat old_stat;
  const bool expected = is_old_entry_expected(at, old_stat);
  if (has_writer(current, old_stat) && put_back(at, nullptr))
    return set(Outcome::busy, "an application opened it for writing");
  set(Outcome::applied);
  dispose(at, old_stat, expected, current, nullptr);
}

// Undoes the exchange, and disposes of our new entry, which an application may have changed while
// it was visible. Returns false if the old entry is still in staging afterwards.
bool PathWriter::exchange_back(const std::string& at, Built& built) {
  if (!folder_.fs.exchange(at, request_.path)) return false;
  const auto stat = folder_.fs.stat(at);
  if (!stat) return true;
  // An application may already have uploaded a file into the directory that was briefly visible.
  // The directory must then return to the tree.
  if (RULE(displaced_directory_is_put_back, stat->type == FileType::directory)) {
    const Status removed = folder_.fs.remove_directory(at);
    if (!removed && removed.error().code == Error::Code::exists &&
        folder_.fs.exchange(at, request_.path))
      return false;
  } else if (stat->type == FileType::symlink) {
    const bool is_ours = request_.content.kind == Kind::symlink &&
                         folder_.fs.read_link(at).value_or("") == request_.content.target;
    if (!is_ours && folder_.fs.exchange(at, request_.path))
      return false;  // the link is an application's, so it stays in the tree
    (void)folder_.fs.remove_file(at);
  } else {
    const bool untouched = stat->fingerprint.inode == built.fingerprint.inode &&
                           stat->fingerprint.size == built.fingerprint.size &&
                           stat->fingerprint.mtime_ns == built.fingerprint.mtime_ns;
    const auto file =
        untouched && built.was_staged ? folder_.fs.open(at).value_or(nullptr) : nullptr;
    if (file && !file->open_for_writing().value_or(false)) {
      (void)folder_.fs.replace(
          at,
          names::part(request_.content.hash));  // keep the download, but verify it again
    } else {
      // The file was visible, so an application may write to it. Give it the name that a removed
      // file has in staging (see names.h), or the cleanup after a crash would take it for a new
      // file that nobody has seen, and delete it.
      const std::string seen = names::swap({folder_.staging.next_number(), false, 0,
                                            hash_for_name(request_.expect.content, folder_.key),
                                            request_.content.hash, request_.path});
      retire(folder_.fs.replace(at, seen) ? seen : at, request_.content.hash, {}, false);
    }
  }
  built.at.clear();
  return true;
}

bool PathWriter::put_back(const std::string& at, Built* built) {
  if (built != nullptr) return exchange_back(at, *built);
  return folder_.fs.rename_new(at, request_.path).has_value();
}

}  // namespace syncline
