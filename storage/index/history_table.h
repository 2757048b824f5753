#pragma once
#include "protocol/past_version.h"
#include "storage/index/index.h"

namespace syncline {

// A past version as this node stores it.
struct HistoryRow : PastVersion {
  std::uint64_t stored_ms = 0;  // by this node's wall clock; a row's age counts from here
};

// Return positions in the order of the history: paths in preorder, then the newest version first.
// The position of a path comes before those of its versions.
Bytes history_position(std::string_view path);
Bytes history_position(std::string_view path, Hlc hlc, const Dot& dot);
inline Bytes history_position(const Record& r) { return history_position(r.path, r.hlc, r.dot); }
// Returns the row's position in the order of age.
Bytes age_position(const HistoryRow& row);

// The past versions of one folder (FORMAT.md, "Tables"). Changes are part of the index's next
// commit. Use it on the index's thread. Only one object per folder may write.
class HistoryTable {
 public:
  struct Totals {
    std::uint64_t versions = 0;
    std::uint64_t bytes = 0;  // of the distinct kept contents, rounded up to whole blocks
  };

  HistoryTable(Index& index, FolderId folder);

  std::optional<HistoryRow> get(BytesView position) const;
  // Lists the rows of `path` behind the position `after`. With `subtree` also those below it ("":
  // all). Below a directory with a very long path, rows of its siblings may be among them.
  std::vector<HistoryRow> list(std::string_view path, bool subtree, BytesView after,
                               std::size_t limit) const;
  // Lists the rows behind the age_position() `after`, the oldest first.
  std::vector<HistoryRow> oldest(BytesView after, std::size_t limit) const;
  // True if a row with `has_bytes` has this content.
  bool keeps(const Hash128& content) const { return references(content) > 0; }
  const Totals& totals() const { return totals_; }

  // The row must be new, and without `has_bytes`.
  void insert(const HistoryRow& row);
  // Changes `has_bytes` of a stored row.
  void set_has_bytes(HistoryRow& row, bool has_bytes);
  // The row must be stored, and without `has_bytes`.
  void erase(const HistoryRow& row);

 private:
  std::optional<HistoryRow> decode(BytesView value) const;
  std::uint64_t references(const Hash128& content) const;
  void store(const HistoryRow& row);
  void store_totals();

  Index& index_;
  const Bytes rows_, ages_, contents_, totals_key_;  // the prefixes of the keys
  Totals totals_;
};

}  // namespace syncline
