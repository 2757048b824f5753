#include "node/folder/blind_scans.h"

#include <algorithm>

namespace syncline {

namespace {
constexpr Clock::duration kShortestBlindPause = std::chrono::seconds(2);
constexpr int kBlindPauseFactor = 4;
constexpr std::chrono::seconds kRoundStaysFresh{2};  // long enough for a drain to end
}  // namespace

BlindScans::BlindScans(WorkScheduler& scheduler, std::function<bool()> scan)
    : scheduler_(scheduler), scan_(std::move(scan)), timer_(scheduler.add_timer([this] {
        if (state_ == State::planned) begin(State::running);
      })) {}

void BlindScans::plan() {
  if (state_ != State::idle) return;
  state_ = State::planned;
  scheduler_.set_timer(timer_,
                       scheduler_.now() + std::max(kShortestBlindPause, kBlindPauseFactor * took_));
}

bool BlindScans::begin(State state) {
  began_ = scheduler_.now();
  state_ = scan_() ? state : State::idle;
  return state_ == state;
}

void BlindScans::on_scans_ended() {
  if (state_ != State::running && state_ != State::hurried) return;
  took_ = scheduler_.now() - began_;
  if (state_ == State::hurried) fresh_until_ = scheduler_.now() + kRoundStaysFresh;
  state_ = State::idle;
}

bool BlindScans::hurry() {
  if (scheduler_.now() < fresh_until_) return false;
  return state_ == State::hurried || begin(State::hurried);
}

}  // namespace syncline
