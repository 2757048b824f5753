#pragma once
#include <optional>

#include "protocol/messages.h"
#include "storage/index/index.h"

namespace syncline::core {

// How far a new version is dated after the one that it follows, at least. That decides between
// concurrent changes whose times are unknown, or whose clocks are behind.
enum class Lead : std::uint8_t {
  least = 1,
  maybe_torn_bytes,
  found_deletion,
  found_edit,
  watched_change
};

// A version that this node is about to write. Ledger::write() gives it a dot and a time.
struct Draft {
  // A value of `written_ms`: the version loses to every write that its writer had not seen.
  static constexpr std::uint64_t kEarliest = 0;

  Draft(FolderId folder, std::string path, Content content = {})
      : record{.folder = folder, .path = std::move(path), .content = std::move(content)} {}
  // Begins as a successor of `version` with the same content.
  explicit Draft(const Record& version) : record(version) { follow(version); }

  // Makes the new version win over `time`.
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
  // Makes the new version a revision of `version`, whose content is `before`.
  template <class Version>
  void revise(const Version& version, const Content& before) {
    follow(version);
    record.revision = version.revision.value_or(Revision{origin_of(version)});
    changes_mode = before.mode != record.content.mode;
    changes_metadata = before.metadata != record.content.metadata;
    record.revision->mode_bits |= before.mode ^ record.content.mode;
  }

  Record record;                            // without a dot; `hlc` is the time to exceed
  std::optional<std::uint64_t> written_ms;  // by the wall clock; nullopt: now
  std::optional<DiskState> on_disk;         // set if the disk shows the new version already
  std::optional<Entries::Attachment> attachment;
  std::optional<Content> former_directory;  // nullopt: that of the live version
  // Of a revision: its dot becomes Revision::mode_by, or Revision::metadata_by.
  bool changes_mode = false, changes_metadata = false;
  bool is_found = false;  // by a scan; see protocol/arrival.h
  bool keeps_hold = false;
  // The writer calls OwnLog::sign_deferred() before the applier can see the version.
  bool defers_signature = false;
};

}  // namespace syncline::core
