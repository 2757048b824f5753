#include "node/daemon/traffic/handover.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include "protocol/text/plural.h"
#include "protocol/text/text.h"

namespace syncline {

// When a whole stack stops, the ephemeral members may get their signal a moment after this node.
constexpr std::chrono::seconds kAwaitHandOvers{2};
// Each round of a hand-over may read a growing file whole.
constexpr std::chrono::milliseconds kPauseBetweenRounds{250};

Handover::Handover(const Home& home, Loop& loop, ReplicaDriver& driver, MemberDriver& members,
                   const Folders& folders, Availability& availability)
    : home_(home),
      loop_(loop),
      driver_(driver),
      members_(members),
      folders_(folders),
      availability_(availability),
      deadline_(loop.alarm([this] { give_up(); })) {}

void Handover::on_stop_signal(Loop::StopSignal signal) {
  if (phase_ != Phase::running) {
    if (signal == Loop::StopSignal::interrupt) give_up();
    return;
  }
  if (members_.is_gone()) return end_as_former_member();
  deadline_.set(Clock::now() + std::chrono::seconds(home_.config.grace_s));
  if (!home_.config.ephemeral) {
    phase_ = Phase::taking_over;
    stays_until_ = Clock::now() + kAwaitHandOvers;
    next_round_at_ = {};
    if (is_stop_prepared_ && before_shutdown_.empty()) {  // the site may have written more since
      driver_.replica().repeat_hand_over(current_time());
      driver_.post(Tick{});
    }
    prepare_stop();
    return take_over();
  }
  phase_ = Phase::handing_over;
  spdlog::info("handing the files over to another server, for at most {} s", home_.config.grace_s);
  members_.handle(HandOver{});
}

// A node that has left has handed over before. An evicted one cannot know what the others lack.
void Handover::end_as_former_member() {
  const bool is_evicted = members_.find(home_.identity.node)->state == MemberState::evicted;
  if (home_.config.ephemeral && is_evicted && !has_nothing_to_lose())
    result_ = fail(Error::Code::refused,
                   "not handed over: this server was evicted; files that exist only here are lost "
                   "with its disk");
  end();
}

void Handover::before_shutdown(ControlAnswer answer) {
  if (members_.is_gone()) return answer(Done{});
  before_shutdown_.add(std::move(answer), std::uint64_t{home_.config.grace_s} * 1000);
  prepare_stop();
}

void Handover::answer_before_shutdown() {
  const bool is_done = is_confirmed();
  before_shutdown_.answer(is_done, [&]() -> Result<ControlReply> {
    if (is_done) return Done{};
    return fail(Error::Code::timed_out,
                "timed out: the other servers have not confirmed this server's latest files; "
                "Syncline tries again when it stops");
  });
}

void Handover::poll() {
  if (!before_shutdown_.empty()) answer_before_shutdown();
  if (phase_ == Phase::handing_over) hand_over();
  if (phase_ == Phase::taking_over) take_over();
}

void Handover::prepare_stop() {
  if (std::exchange(is_stop_prepared_, true)) return;
  driver_.replica().prepare_stop(current_time(), availability_.has_balancer());
  driver_.post(Tick{});
}

// Returns "" if there is none. See Debouncer::growing_file().
std::string Handover::growing_file() const {
  for (const auto& f : folders_.all()) {
    const std::string path = driver_.replica().growing_file(f->id());
    if (!path.empty()) return f->path() + "/" + driver_.replica().shown(f->id(), path);
  }
  return "";
}

// True once the peers have all closed files. A round of the hand-over cannot read a file while its
// next chunk is appended, so such a round is repeated.
bool Handover::is_confirmed() {
  Replica& replica = driver_.replica();
  if (!is_stop_prepared_) return false;
  round_missed_a_file_ |= !growing_file().empty();
  if (!replica.awaited_for_stop().empty()) return false;
  // A peer that has once failed to fetch a growing file no longer waits for it in a round. So after
  // a repetition, one peer must also confirm as for a drain. An ephemeral node drains anyway.
  const bool asks_for_copies = phase_ == Phase::taking_over;
  if (!round_missed_a_file_) {
    if (!asks_for_copies || next_round_at_ == Clock::time_point{}) return true;
    const DrainView copies = replica.drain_view();
    return !copies.have.empty() || copies.lacking.empty();
  }
  if (Clock::now() < next_round_at_) {
    next_round_.set(next_round_at_);
    return false;
  }
  round_missed_a_file_ = !growing_file().empty();
  next_round_at_ = Clock::now() + kPauseBetweenRounds;
  replica.repeat_hand_over(current_time());
  if (asks_for_copies) replica.want_copies(current_time(), true);
  driver_.post(Tick{});
  return replica.awaited_for_stop().empty();  // no peer is there to take the file
}

void Handover::take_over() {
  bool has_ephemeral_peer = false;
  for (const PeerView& peer : driver_.replica().peers()) {
    const Member* member = members_.find(peer.node);
    if (!peer.linked || !member || !member->ephemeral) continue;
    has_ephemeral_peer = true;
    if (peer.role.leaving) stays_until_ = Clock::now() + kAwaitHandOvers;
  }
  if (!is_confirmed() && driver_.problem().empty()) return;
  if (!has_ephemeral_peer || Clock::now() >= stays_until_) end();
}

bool Handover::has_nothing_to_lose() const {
  return std::ranges::all_of(folders_.all(), [&](const auto& f) {
    const core::PathTable* table = driver_.replica().path_table(f->id());
    return f->runner && !folders_.is_reading(*f) && !f->runner->awaits_ignore_file() && table &&
           !table->has_waiting_reads() && driver_.index().counts(f->id()).files == 0 &&
           driver_.replica().history_summary(f->id()).bytes == 0;
  });
}

// A node that is alone goes on waiting: its replacement may be starting.
void Handover::hand_over() {
  Replica& replica = driver_.replica();
  if (!replica.drain_view().for_good && replica.drain(current_time(), true)) driver_.post(Tick{});
  const auto stays = [](const PeerView& peer) { return peer.linked && !peer.role.leaving; };
  if (has_nothing_to_lose() && std::ranges::none_of(replica.peers(), stays)) return conclude();
  // Until another member has its files, this node stays ready.
  if (replica.drain_view().phase >= DrainView::Phase::leaving) prepare_stop();
  if (is_confirmed() && availability_.is_drained() && !has_open_files(folders_, driver_))
    conclude();
}

// Call when another member has all that this node has published.
void Handover::conclude() {
  const auto takers = members_.names_of(driver_.replica().drain_view().have);
  if (const Status whole = check_published(folders_, driver_, Promise::hand_over); !whole)
    result_ = fail(Error::Code::refused,
                   "not handed over, and lost with this disk: " + whole.error().message);
  if (!takers.empty())
    spdlog::info("{} files are on {}", result_ ? "handed over; all" : "the other",
                 fmt::join(takers, ", "));
  end();
}

void Handover::give_up() {
  if (phase_ == Phase::taking_over) {
    const auto lacking = members_.names_of(driver_.replica().awaited_for_stop());
    if (const std::string file = growing_file(); !file.empty())
      spdlog::warn("stopping, although {} keeps changing; its latest content stays on this server",
                   printable(file));
    else if (lacking.empty())
      spdlog::warn("stopping, although an ephemeral server may not have handed over yet");
    else
      spdlog::warn("stopping, although {} may not get this server's latest files until it is back",
                   fmt::join(lacking, ", "));
    return end();
  }
  if (phase_ != Phase::handing_over) return;
  if (availability_.is_drained()) return conclude();
  std::uint64_t files = 0;
  for (const auto& f : folders_.all()) files += driver_.index().counts(f->id()).files;
  result_ = fail(Error::Code::timed_out,
                 fmt::format("not handed over: no other server has confirmed this server's {}; "
                             "files that exist only here are lost with its disk",
                             files == 0 ? "files" : counted(files, "file")));
  const DrainView view = driver_.replica().drain_view();
  if (view.phase == DrainView::Phase::drained && view.keeps_history)
    result_ = fail(Error::Code::timed_out,
                   "not handed over: another server has the files, but none has received all old "
                   "versions; those that exist only here are lost with this server's disk");
  end();
}

void Handover::end() {
  phase_ = Phase::over;
  loop_.stop();
}

}  // namespace syncline
