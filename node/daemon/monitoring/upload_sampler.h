#pragma once
#include <utility>

#include "node/loop/clock.h"

namespace syncline {

// Chooses the uploads whose delay is measured, and says for how many uploads each of them stands.
//
// A few samples a second would do for a steady stream. But a burst can be written within one such
// interval, and its last file takes far longer than its first. So a sample is also due whenever the
// uploads since the last pause have grown by a quarter: 1,000 uploads give fewer than 30 samples.
class UploadSampler {
 public:
  // Counts an upload. Returns whether it should be measured.
  bool on_upload(Clock::time_point now) {
    constexpr std::chrono::milliseconds kInterval{250}, kPause{1'000};
    if (now - std::exchange(upload_at_, now) >= kPause) since_pause_ = unsampled_ = 0;
    ++since_pause_;
    ++unsampled_;
    return now - sample_at_ >= kInterval || 5 * unsampled_ > since_pause_;
  }
  // Call if the last upload is measured. Returns the number of uploads since the sample before.
  std::uint64_t take() {
    sample_at_ = upload_at_;
    return std::exchange(unsampled_, 0);
  }

 private:
  Clock::time_point upload_at_{}, sample_at_{};
  std::uint64_t since_pause_ = 0, unsampled_ = 0;
};

}  // namespace syncline
