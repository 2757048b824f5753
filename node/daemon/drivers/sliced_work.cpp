#include "node/daemon/drivers/sliced_work.h"

#include <algorithm>

namespace syncline {

void SlicedWork::add(Step step, Clock::duration pause) {
  works_.push_back({std::move(step), Clock::now() + pause});
  set_alarm();
}

void SlicedWork::run_due() {
  for (auto work = works_.begin(); work != works_.end();) {
    if (work->due > Clock::now()) {
      ++work;
    } else if (const auto pause = work->step()) {
      (work++)->due = Clock::now() + *pause;
    } else {
      work = works_.erase(work);
    }
  }
  set_alarm();
}

void SlicedWork::set_alarm() {
  if (!works_.empty()) alarm_.set(std::ranges::min_element(works_, {}, &Work::due)->due);
}

}  // namespace syncline
