// Deals with the entry that an *apply* (a call of Folder::apply(), which changes one path on the
// disk) has taken out of the synced directory tree. An apply builds the new entry in the private
// directory staging/, and *exchanges* it with the visible one, so that the old entry ends up in
// staging/.
//
// An old file is not deleted at once. It is *retired*: RetiredFiles watches it for a while, because
// an application may still write to it. Anything that an application has changed at the last moment
// (a *displaced* write) is saved or put back. Saved files go to versions/, the private directory
// for the losing versions of conflicts.
#include <fmt/format.h>

#include "protocol/rule.h"
#include "storage/folder/apply.h"
#include "storage/folder/version_files.h"

namespace syncline {

namespace names = folder_names;

void PathWriter::retire(std::string at, const Hash128& known, const Fingerprint& fingerprint,
                        bool unguarded, bool keep) {
  // `by` is the version that is visible now: normally the new one, but the old one if the exchange
  // was undone and the new file is being retired.
  const Hash128& by =
      known == request_.content.hash ? request_.expect.content.hash : request_.content.hash;
  const bool to_history = request_.keep == Keep::in_history &&
                          known == request_.expect.content.hash && at.starts_with(names::kStaging);
  folder_.retired.add(
      {std::move(at), request_.path, known, by, fingerprint, keep, 0, unguarded, to_history});
}

void PathWriter::dispose(const std::string& at, const FileStat& old_stat, bool expected,
                         const Current& current, Built* built) {
  const bool was_directory = request_.expect.content.kind == Kind::directory;
  if (!expected && request_.yields && old_stat.type != FileType::directory && put_back(at, built)) {
    out_.disk = {};
    return set(Outcome::changed);
  }
  if (old_stat.type == FileType::symlink) return dispose_of_symlink(at, old_stat, expected, built);
  if (old_stat.type == FileType::file)
    return expected ? dispose_of_file(at, old_stat, current)
                    : dispose_of_displaced_file(at, current);
  // A non-empty directory or a special file cannot be kept in versions/, so it is put back.
  const auto removed = old_stat.type == FileType::directory ? folder_.fs.remove_directory(at)
                                                            : fail(Error::Code::exists, "");
  if (removed) return;
  const DiskState placed = std::exchange(out_.disk, {});
  if (put_back(at, built)) return set(was_directory ? Outcome::not_empty : Outcome::changed);
  // If a disk error kept the empty directory from being removed, the apply still counts. The next
  // start removes the directory from staging.
  if (removed.error().code != Error::Code::exists) return void(out_.disk = placed);
  set(Outcome::failed,
      fmt::format(
          "what was at '{}' is now at '{}' and could not be put back: restart Syncline to retry",
          request_.path, at));
}

void PathWriter::dispose_of_symlink(const std::string& at, const FileStat& old_stat, bool expected,
                                    Built* built) {
  // An application has created this link just before the exchange, so report it as a displaced
  // write.
  if (RULE(unexpected_link_is_kept, !expected)) {
    auto target = folder_.fs.read_link(at);
    if (!target) {
      // After a disk error, put the link back, so that the next read of the path can try again.
      if (!put_back(at, built)) return;
      out_.disk = {};
      return set(Outcome::changed);
    }
    const bool failed_stat =
        request_.expect.content.kind == Kind::symlink && *target == request_.expect.content.target;
    if (failed_stat) return void(folder_.fs.remove_file(at));
    Content content = displaced_content(old_stat, nullptr, {}, std::move(*target));
    out_.displaced = DiskState{std::move(content), {}};
    return folder_.retired.keep_note(at);
  }
  (void)folder_.fs.remove_file(at);
}

void PathWriter::dispose_of_file(const std::string& at, const FileStat& old_stat,
                                 const Current& current) {
  const Hash128& hash = request_.expect.content.hash;
  const bool unguarded = !current.guarded;
  const std::string version = names::version(hash);
  // Set if a disk error keeps the file from being saved in versions/ now. RetiredFiles then does it
  // later.
  bool unsaved = false;
  // The checks for writers before the exchange rely on file events, which do not show an
  // application that has the file open but is not writing. Now that the file is in staging, we can
  // test for one without disturbing anybody.
  const auto has_no_writer = [&] {
    const auto file = folder_.fs.open(at);
    return file && (*file)->open_for_writing() == false;
  };
  if (request_.keep == Keep::for_conflict && !request_.undoable && old_stat.links == 1 &&
      !unguarded && !current.file->guard_broken() && has_no_writer()) {
    if (move_to_versions(folder_.fs, at, hash))
      return retire(version, hash, fingerprint_after_move(version, old_stat), false);
    unsaved = true;
  } else if (request_.keep == Keep::for_conflict && !folder_.fs.stat(version)) {
    // Copy the file instead of moving it, because an application may still write to it, or it must
    // stay in staging so that the apply can be undone after a power loss.
    if (auto kept = folder_.retired.copy_version(at, hash); !kept) {
      out_.problem = kept.error().message;
      unsaved = true;
    }
  }
  // A file with another hard link need not be watched, because a late write survives under that
  // name.
  if (old_stat.links > 1 &&
      (request_.keep != Keep::in_history || folder_.history.copy_in(hash, at))) {
    (void)folder_.fs.remove_file(at);
  } else {
    retire(at, hash, old_stat.fingerprint, unguarded, unsaved);
  }
}

Content PathWriter::displaced_content(const FileStat& stat, File* file, const Hash128& hash,
                                      std::string target) {
  std::string problem;  // ignored here; the next read of the path reports it
  DiskState found =
      folder_.attributes.read(stat, file, problem).value_or(DiskState{content_of(stat), {}});
  found.content.hash = hash;
  found.content.target = std::move(target);
  return inherit_attributes(found, request_.expect, folder_.attributes.traits);
}

// Returns the fingerprint (inode, size and timestamps) of a file that we have renamed to `at`,
// which has changed its ctime. If anything else differs from `old_stat`, returns an unknown
// fingerprint, so that the file is hashed again.
Fingerprint PathWriter::fingerprint_after_move(const std::string& at, const FileStat& old_stat) {
  const auto stat = folder_.fs.stat(at);
  if (!stat) return {};
  return old_stat.fingerprint.same_but_for_ctime(stat->fingerprint) ? stat->fingerprint
                                                                    : Fingerprint{};
}

// Saves a file that is not the one that the index knows, because an application wrote to it, or
// renamed another file over it, between our last stat and the exchange.
void PathWriter::dispose_of_displaced_file(const std::string& at, const Current& current) {
  auto file = folder_.fs.open(at);
  const bool writer = file && (*file)->open_for_writing().value_or(false);
  const auto stat = file ? (*file)->stat() : std::unexpected(file.error());
  if (!stat || writer)
    return retire(at, request_.expect.content.hash, {}, !current.guarded,
                  request_.keep == Keep::for_conflict);
  const auto hashed = hash_untrusted(folder_.fs, **file, stat->fingerprint.size, folder_.key);
  const auto after = (*file)->stat();
  const bool stable = hashed && after && after->fingerprint == stat->fingerprint;
  const Hash128 hash = stable ? hashed->hash : Hash128{};
  // The file is the expected one after all: the earlier check had an I/O error.
  if (stable && is_as_expected(*stat, request_.expect, true) &&
      hash == request_.expect.content.hash)
    return dispose_of_file(at, *stat, current);
  Content content = displaced_content(*stat, file->get(), hash);
  if (!stable ||
      !folder_.retired.keep_orphan(
          at, {request_.path, request_.expect.content.hash, request_.content.hash, {content, {}}},
          stat->links)) {
    return retire(at, request_.expect.content.hash, {}, !current.guarded,
                  request_.keep == Keep::for_conflict);
  }
  const std::string version = names::version(hash);
  const Fingerprint fingerprint = fingerprint_after_move(version, *stat);
  out_.displaced = DiskState{std::move(content), fingerprint};
  retire(version, hash, fingerprint, !current.guarded);
}

}  // namespace syncline
