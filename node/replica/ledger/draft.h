#pragma once
#include <optional>

#include "protocol/messages.h"
#include "storage/index/index.h"

namespace syncline::core {

// Each repair of a version, and each undoing, adds one to its time. A change of that version must
// win over them all, even if its writer's clock is behind. So it is dated at least so much later.
// A change that a scan has found gets the smaller margin, and so loses to a watched change.
inline constexpr std::uint64_t kRepairMargin = 32, kWriteMargin = 2 * kRepairMargin;

// Record::base of a directory that is written only because something below it is live. A repair has
// the rights of a former directory.
inline constexpr Hash128 kRepairedBase{{'r', 'e', 'p', 'a', 'i', 'r', 'e', 'd'}};

// A version that this node is about to write. Ledger::write() gives it a dot and a time.
struct Draft {
  // A value of `written_ms`: the version loses to every write that its writer had not seen.
  static constexpr std::uint64_t kEarliest = 0;

  Draft(FolderId folder, std::string path, Content content = {})
      : record{.folder = folder, .path = std::move(path), .content = std::move(content)} {}
  // Begins as a successor of `version` with the same content.
  explicit Draft(const Record& version) : record(version) { follow(version); }

  // Makes the new version win over `time`.
  void date_after(Hlc time) { record.hlc = std::max(record.hlc, time); }
  // Makes the new version win over `time`, and over the repairs of a version with that time.
  void date_after_repairs(Hlc time) { date_after({time.value + kRepairMargin}); }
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

  Record record;                            // without a dot; `hlc` is the time to exceed
  std::optional<std::uint64_t> written_ms;  // by the wall clock; nullopt: now
  std::optional<DiskState> on_disk;         // set if the disk shows the new version already
  std::optional<Entries::Attachment> attachment;
  bool is_found = false;  // by a scan; see protocol/arrival.h
  bool keeps_hold = false;
  // The writer calls OwnLog::sign_deferred() before the applier can see the version.
  bool defers_signature = false;
};

}  // namespace syncline::core
