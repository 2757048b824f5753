#pragma once
#include <optional>

#include "protocol/messages.h"
#include "storage/index/index.h"

namespace syncline::core {

// The least number of clock ticks by which a new version's timestamp exceeds that of the version
// that it replaces. If two servers replace the same version, and the times are unknown or their
// clocks are behind, the change with the greater lead wins.
enum class Lead : std::uint8_t {
  least = 1,
  maybe_torn_bytes,  // a non-empty file that was found after a power loss
  found_deletion,    // a deletion that a scan has found
  found_edit,        // an edit that a scan has found
  watched_change     // a change that the watcher has reported
};

// A version that this node is about to write. Ledger::write() gives it its id (a *dot*) and its
// timestamp.
struct Draft {
  // A value of `written_ms`: the version loses to every write that its writer had not seen.
  static constexpr std::uint64_t kEarliest = 0;

  Draft(FolderId folder, std::string path, Content content = {})
      : record{.folder = folder, .path = std::move(path), .content = std::move(content)} {}
  // Begins as a successor of `version` with the same content.
  explicit Draft(const Record& version) : record(version) { follow(version); }

  // Ensures that the new version's timestamp will be at least `lead` ticks later than `time`.
  void date_after(Hlc time, Lead lead = Lead::least) {
    record.hlc = std::max(record.hlc, {time.value + static_cast<unsigned>(lead) - 1});
  }
  // Says that the writer had seen `version`, a Record or an OnDisk.
  template <class Version>
  void follow(const Version& version) {
    record.context.merge(version.context);
    record.context.raise(version.dot);
    date_after(version.hlc);
  }
  // Says that the writer had the bytes of `disk` and replaced them.
  void overwrite(const OnDisk& disk) {
    follow(disk);
    if (disk.state.content.kind == Kind::file) record.base = disk.state.content.hash;
  }
  // Makes the new version a *revision* of `version`: it changes only attributes, and competes with
  // the timestamp of the version that wrote the data. `before` is the content of `version`.
  template <class Version>
  void revise(const Version& version, const Content& before) {
    follow(version);
    record.revision = version.revision.value_or(Revision{origin_of(version)});
    changes_mode = before.mode != record.content.mode;
    changes_metadata = before.metadata != record.content.metadata;
    record.revision->mode_bits |= before.mode ^ record.content.mode;
  }

  Record record;                            // has no dot yet; the final timestamp will exceed `hlc`
  std::optional<std::uint64_t> written_ms;  // the wall-clock time of the change; nullopt means now
  std::optional<DiskState> on_disk;         // set if the disk shows the new version already
  // Data to send along, such as a small file's bytes.
  std::optional<Entries::Attachment> attachment;
  // The attributes of the directory that was last at this path, in case it has to come back. With
  // nullopt they are taken from the path's current version.
  std::optional<Content> former_directory;
  // What a revision changes. Ledger::write() then stores the new dot in Revision::mode_by or
  // Revision::metadata_by.
  bool changes_mode = false, changes_metadata = false;
  bool is_found = false;    // by a scan, or it is a restored version; see protocol/arrival.h
  bool keeps_hold = false;  // a path that is excluded from syncing (PathEntry::held) stays so
  // Leaves the record unsigned, so that several can be signed at once. The caller must then call
  // OwnLog::sign_deferred() before the Applier can see the version.
  bool defers_signature = false;
};

}  // namespace syncline::core
