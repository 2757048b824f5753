#include "node/replica/observer/power_loss.h"

namespace syncline::core {

constexpr std::uint64_t kHearMembersMs = 60'000;

PowerLoss::PowerLoss(Env& env, const Members& members, const Peers& peers)
    : env_(env), members_(members), peers_(peers) {
  const Bytes saved = env.load(Index::recovery_meta);
  recovering_ = !saved.empty() || env.index.distrusts_any();
  if (saved.size() < sizeof boot_wall_ms_) return;
  Reader in(saved);
  boot_wall_ms_ = in.u64();
  while (in.left() >= sizeof(FolderId)) scanned_.insert(in.u32());
}

void PowerLoss::save() {
  if (!recovering_) return;
  Writer out;
  out.u64(boot_wall_ms_);
  for (const FolderId folder : scanned_) out.u32(folder);
  env_.save(Index::recovery_meta, out.data());
}

void PowerLoss::on_first_step() {
  const std::uint64_t now_ms = env_.now.wall_ms;
  boot_wall_ms_ = std::min(boot_wall_ms_, now_ms - std::min(env_.options.up_ms, now_ms));
  save();
}

void PowerLoss::set_scanned(FolderId folder, bool scanned) {
  if (scanned ? scanned_.insert(folder).second : scanned_.erase(folder) > 0) save();
}

void PowerLoss::finish() {
  recovering_ = false;
  env_.save(Index::recovery_meta, "");
}

bool PowerLoss::has_heard_members() {
  const auto has_heard = [&](const NodeId& member) {
    const Peer* peer = peers_.greeted(member);
    return member == env_.options.self || (peer && peers_.has_caught_up_with(*peer));
  };
  heard_members_ = heard_members_ || env_.now.mono_ms >= env_.started_ms + kHearMembersMs ||
                   (members_.ids().size() > 1 && std::ranges::all_of(members_.ids(), has_heard));
  return heard_members_;
}

}  // namespace syncline::core
