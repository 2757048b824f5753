#include "node/replica/ledger/gc_watermark.h"

namespace syncline::core {

void GcWatermark::take_held() {
  const VersionVector risen = claimed_.within(env_.index.vector()).beyond(held_);
  held_.merge(risen);
  lacks_logs_ = held_ != claimed_;
  if (risen.empty()) return;
  ++rises_;
  save(kName, held_);
}

void GcWatermark::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "GcWatermark");
  expect(claimed_.covers(held_), "the claimed watermark covers the held part");
  expect(held_.covers(own_), "the held part covers the confirmed part");
  expect(lacks_logs_ == (held_ != claimed_), "lacks_logs_ says whether a part is not held");
}

}  // namespace syncline::core
