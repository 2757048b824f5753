#include "node/folder/file_jobs.h"

#include <set>

#include "storage/folder/history_files.h"
#include "storage/folder/names.h"
#include "storage/folder/staging.h"
#include "storage/folder/version_files.h"

namespace syncline {
namespace {

// Completes a job that has *staged* a file, that is, written it to a private temporary place. With
// `to_version`, moves the file to the directory that keeps the losing versions of conflicts.
// Otherwise returns its block signature, from which the delta of a later edit can be computed.
Result<Staged> staged(Folder& folder, const Hash128& hash, bool to_version) {
  auto signature = folder.staging().take_signature(hash);
  if (!to_version) return Staged{std::move(signature)};
  return folder.versions().take_staged(hash).transform([] { return Staged{}; });
}

struct Runner {
  Folder& folder;

  FileOutcome operator()(const ApplyJob& job) { return folder.apply(job.request); }

  FileOutcome operator()(const CheckNameJob& job) {
    return folder.check_name(job.path).transform([] { return Staged{}; });
  }

  FileOutcome operator()(const ReadJob& job) {
    if (job.from_staging) return folder.staging().read(job.version, job.offset, job.size);
    if (job.path.empty()) return folder.versions().read(job.version, job.offset, job.size);
    return folder.read(job.path, job.expect, job.offset, job.size);
  }

  FileOutcome operator()(const MakeDeltaJob& job) {
    return folder.make_delta(job.path, job.expect, *job.base, job.own.get(), job.base_hash,
                             job.hash, job.max_bytes);
  }

  FileOutcome operator()(const StageProgressJob& job) {
    return folder.staging().progress(job.hash);
  }

  FileOutcome operator()(const StageWriteJob& job) {
    for (const auto& [offset, piece] : job.pieces) {
      const Status written =
          folder.staging().write(job.hash, offset, piece, job.size, job.signature_for);
      if (!written) return Result<Staged>(std::unexpected(written.error()));
    }
    return Result<Staged>();
  }

  FileOutcome operator()(const StageFinishJob& job) {
    return folder.staging().finish(job.hash, job.size).and_then([&] {
      return staged(folder, job.hash, job.to_version);
    });
  }

  FileOutcome operator()(const StageCopyJob& job) {
    const Status copied = job.from.empty() ? folder.versions().stage(job.hash)
                                           : folder.staging().copy(job.hash, job.size, job.from);
    return copied.and_then([&] { return staged(folder, job.hash, job.to_version); });
  }

  FileOutcome operator()(const StageDeltaJob& job) {
    return folder.staging().patch(job.hash, job.size, job.base_path, job.delta).and_then([&] {
      return staged(folder, job.hash, false);
    });
  }

  FileOutcome operator()(const StageBytesJob& job) {
    return folder.staging()
        .write(job.hash, 0, job.bytes, job.size)
        .and_then([&] { return folder.staging().finish(job.hash, job.size); })
        .and_then([&] { return staged(folder, job.hash, job.to_version); });
  }

  FileOutcome operator()(const StageDropJob& job) {
    folder.staging().drop(job.hash);
    return Result<Staged>(Staged{});
  }

  // Tries a write: free space does not reveal a quota, a lack of inodes or a read-only disk.
  FileOutcome operator()(const SpaceProbeJob& job) {
    const Hash128 unused_hash{};
    // The bytes are not zero, because zeros could be stored as a hole that takes no space.
    const Status written = folder.staging().write(unused_hash, 0, Bytes(job.bytes, 'x'));
    folder.staging().drop(unused_hash);
    return written.and_then([&] { return folder.file_system().free_bytes(); });
  }

  FileOutcome operator()(const HasVersionJob& job) {
    return folder.versions().has(job.hash, job.verify) ||
           (job.from_history && folder.history().give_to_versions(job.hash));
  }

  FileOutcome operator()(const DropVersionJob& job) {
    const Status gone = job.to_history ? folder.history().take_from_versions(job.hash)
                                       : folder.versions().drop(job.hash);
    return gone.transform([] { return Staged{}; });
  }

  FileOutcome operator()(const TrimHistoryJob& job) {
    FileSystem& disk = folder.file_system();
    return (job.syncs ? disk.sync_all() : Status()).and_then([&] {
      for (const Hash128& content : job.contents) folder.history().drop(content);
      return disk.usage();
    });
  }

  // Returns the contents of the replaced files that are still in staging. Even if one has been
  // dropped from the history, the start after a crash would move it there.
  std::set<Hash128> retired_contents() {
    std::set<Hash128> contents;
    if (folder.retired_count() == 0) return contents;
    const auto items = folder.file_system().list(folder_names::kStaging);
    for (const DirectoryItem& item : items.value_or(std::vector<DirectoryItem>{})) {
      const auto name = folder_names::parse(item.name);
      if (name && name->what == folder_names::Found::What::swap && name->swap.to_history)
        contents.insert(name->swap.old_hash);
    }
    return contents;
  }

  FileOutcome operator()(const FindKeptJob& job) {
    const std::set<Hash128> retired = retired_contents();
    std::vector<Hash128> found;
    for (const auto& [content, size] : job.sizes) {
      if (retired.contains(content) || folder.history().has(content, size))
        found.push_back(content);
    }
    return found;
  }

  FileOutcome operator()(const ListHistoryJob& job) {
    return folder.history().list_from(job.first_byte);
  }
};

}  // namespace

FileOutcome run_job(Folder& folder, const FileJob& job) {
  return std::visit(Runner{folder}, job.work);
}

}  // namespace syncline
