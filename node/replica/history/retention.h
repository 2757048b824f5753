#pragma once
#include <array>

#include "node/replica/contents/history_store.h"

namespace syncline::core {

// Keeps one folder's history within its HistoryPolicy, a page of rows at a time.
//
// Over the quota, short-lived intermediate versions lose their bytes first (thinning). Then the
// oldest rows go. Pinned rows and open conflicts stay; only the floor takes a pinned row's bytes.
class Retention {
 public:
  Retention(FolderScope& folder, HistoryStore& store, const HistoryPolicy& policy);

  // Returns from which wall-clock time on the history is complete, or the start of a pin that
  // includes `wanted_ms`. Nullopt if the history is off.
  std::optional<std::uint64_t> since_ms(std::uint64_t wanted_ms = kNever) const;
  // Pins the versions that were live in these periods, instead of those of the last call.
  void set_pins(std::vector<Period> pins);
  // Pins the versions of one moment for a while, also across a restart. Otherwise the files that a
  // rewind replaces would push out those that it still needs.
  void pin_for_rewind(std::uint64_t at_ms);

  void tick();
  std::uint64_t next_tick_ms() const { return has_more_ && can_work() ? 0 : kNever; }

 private:
  bool can_work() const { return folder_.scanned && !store_.is_flushing(); }
  bool is_pinned(const HistoryRow& row) const;
  bool is_conflict(const HistoryRow& row) const;
  bool exceeds(std::uint64_t bytes) const { return store_.table.totals().bytes > bytes; }
  std::uint64_t age_ms(const HistoryRow& row) const;
  // These four return true if they have stopped at the end of a page.
  bool walk(Bytes& cursor, const std::function<bool(HistoryRow&)>& visit);
  bool thin(std::size_t tier);
  bool evict();
  bool yield_to_floor();
  void flush();
  void sweep();
  void save();

  FolderScope& folder_;
  HistoryStore& store_;
  const HistoryPolicy& policy_;
  std::uint64_t since_ms_ = 0;                         // wall clock; 0: not begun
  std::uint64_t rewind_ms_ = 0, rewind_until_ms_ = 0;  // wall clock
  std::vector<Period> pins_;
  // How many bytes the history may have: all in all, and by the floor alone.
  std::uint64_t allowed_ = UINT64_MAX, allowed_by_floor_ = UINT64_MAX;
  std::uint64_t measured_bytes_ = 0, measure_ms_ = 0, due_ms_ = 0, restart_ms_ = 0;
  struct Cursors {
    std::array<Bytes, 2> thinned;
    Bytes evicted, yielded;
  } cursors_;
  bool has_more_ = false;
  std::optional<unsigned> sweep_from_;  // nullopt while its job runs, and at the end
};

}  // namespace syncline::core
