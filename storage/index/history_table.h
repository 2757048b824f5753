#pragma once
#include "protocol/past_version.h"
#include "storage/disk/footprint.h"
#include "storage/index/index.h"

namespace syncline {

// A past version as this node stores it.
struct HistoryRow : PastVersion {
  std::uint64_t stored_ms = 0;  // by this node's wall clock; a row's age counts from here
  bool is_protected = false;    // the version, or the bytes that it keeps, had been live for long
  bool is_overruled = false;    // an administrator's restore has replaced it
  bool operator==(const HistoryRow&) const = default;
};

// Return positions in the order of the history: paths in preorder, then the newest version first.
// The position of a path comes before those of its versions.
Bytes history_position(std::string_view path);
Bytes history_position(std::string_view path, Hlc hlc, const Dot& dot);
inline Bytes history_position(const Record& r) { return history_position(r.path, r.hlc, r.dot); }
// Returns the row's position in the order of age.
Bytes age_position(const HistoryRow& row);
// Returns the position before all rows that were stored at this time or later.
Bytes age_position(std::uint64_t stored_ms);

// The past versions of one folder (FORMAT.md, "Tables"). Changes are part of the index's next
// commit. Use it on the index's thread. Only one object per folder may write.
class HistoryTable {
 public:
  struct Totals {
    std::uint64_t versions = 0;
    Footprint kept;  // the distinct contents
  };

  HistoryTable(Index& index, FolderId folder);

  std::optional<HistoryRow> get(BytesView position) const;
  // Lists the rows of `path` behind the position `after`. With `subtree` also those below it ("":
  // all). Below a directory with a very long path, rows of its siblings may be among them.
  std::vector<HistoryRow> list(std::string_view path, bool subtree, BytesView after,
                               std::size_t limit) const;
  // Lists the rows behind the age_position() `after`, the oldest first.
  std::vector<HistoryRow> oldest(BytesView after, std::size_t limit) const;
  // Counts the rows with `has_bytes` that have this content.
  std::uint64_t references(const Hash128& content) const { return claims_on(content).rows; }
  // True if the history should have a file with this content.
  bool keeps(const Hash128& content) const { return claims_on(content).needs_file(); }
  // Returns the row's part of Totals::kept. Rows with equal bytes share them.
  Footprint share_of(const HistoryRow& row) const;
  const Totals& totals() const { return totals_; }

  // The row must be new, and without `has_bytes`.
  void insert(const HistoryRow& row);
  // Changes `has_bytes` of a stored row.
  void set_has_bytes(HistoryRow& row, bool has_bytes);
  // Says whether a file in the tree stands in for the history's copy of a content. The next row
  // that gets these bytes ends that.
  void set_in_tree(const Content& content, bool in_tree);
  // Both must be of one version, and agree in `has_bytes`.
  void replace(const HistoryRow& stored, const HistoryRow& row);
  // The row must be stored, and without `has_bytes`.
  void erase(const HistoryRow& row);

 private:
  struct Claims {
    std::uint64_t rows = 0;
    bool in_tree = false;
    bool needs_file() const { return rows > 0 && !in_tree; }
  };
  std::optional<HistoryRow> decode(BytesView value) const;
  Claims claims_on(const Hash128& content) const;
  void set_claims(const Content& content, const Claims& before, const Claims& after);
  void store(const HistoryRow& row);
  void store_totals();

  Index& index_;
  const Bytes rows_, ages_, contents_, totals_key_;  // the prefixes of the keys
  Totals totals_;
};

}  // namespace syncline
