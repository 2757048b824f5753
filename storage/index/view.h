#pragma once
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/index/codec.h"
#include "storage/kv/overlay.h"

namespace syncline {

// Implements the queries that index.h describes, over a Kv (the key-value store) and an optional
// uncommitted batch. A malformed value is skipped and reported to the Kv as damage. Thread-safe
// without a batch. Both arguments must outlive the view.
class IndexView {
 public:
  explicit IndexView(Kv& kv, const KvOverlay* batch = nullptr) : kv_(kv), batch_(batch) {}

  std::optional<Bytes> get(BytesView key) const;
  KvItems range(BytesView first, BytesView last, std::size_t max_items) const;
  void damaged(const char* what) const;

  std::optional<PathEntry> entry(FolderId folder, std::string_view path) const;
  std::vector<std::pair<std::string, PathEntry>> below(FolderId folder, std::string_view directory,
                                                       std::string_view after,
                                                       std::size_t limit) const;
  bool has_live_child(FolderId folder, std::string_view directory) const;
  // Visits all entries whose paths have the same first kPathHeadBytes as `path`, which must be at
  // least that long. The order is arbitrary.
  void for_each_with_head(FolderId folder, std::string_view path,
                          const std::function<void(const NamedEntry&)>& visit) const;
  // Returns false if the index certainly has no entry below the directory, not even a tombstone.
  bool may_have_below(FolderId folder, std::string_view directory) const;
  // Lists the paths of a table whose values are just path_in_value().
  std::vector<std::string> paths(Table table, FolderId folder, std::string_view after,
                                 std::size_t limit) const;
  std::vector<std::string> paths_with(FolderId folder, const Hash128& content,
                                      std::size_t limit) const;

  std::optional<Conflict> conflict(FolderId folder, std::string_view path, const Dot& loser) const;
  // Lists the conflicts whose keys begin with `prefix`.
  std::vector<Conflict> conflicts(const Bytes& prefix, std::size_t limit) const {
    return conflicts(prefix, prefix_end(prefix), limit);
  }
  // Lists the conflicts whose keys are at least `first`, and below `last`.
  std::vector<Conflict> conflicts(BytesView first, BytesView last, std::size_t limit) const;
  std::vector<LogEntry> log(const ActorId& actor, std::uint64_t after, std::size_t max_entries,
                            std::size_t max_bytes) const;
  IndexCounts counts(FolderId folder) const;

 private:
  std::optional<LogItem> item(const LogTarget& target, const Dot& dot, std::size_t& bytes) const;

  Kv& kv_;
  const KvOverlay* batch_;
};

}  // namespace syncline
