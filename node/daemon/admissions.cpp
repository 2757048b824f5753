#include "node/daemon/admissions.h"

#include <spdlog/spdlog.h>

#include "node/daemon/previews.h"
#include "node/home/folder_owner.h"

namespace syncline {

Status Admissions::load() {
  return Invites::load(home_.path + "/invites").map([this](Invites i) { invites_ = std::move(i); });
}

Result<ControlReply> Admissions::invite(const InviteRequest& request) {
  if (members_.is_gone())
    return fail(Error::Code::refused, "this node is not a member any more: invite on one that is");
  const Member* self = members_.find(home_.identity.node);
  auto reply = make_invitation(
      request, home_.cluster.cluster, home_.identity.link.public_key,
      self && !self->addresses.empty() ? self->addresses : own_addresses(home_.config), *invites_,
      WallTime{current_time().wall_ms});
  if (!reply) return tl::unexpected(reply.error());
  return *reply;
}

std::optional<Key32> Admissions::token_secret(const TokenId& token_id) {
  return invites_->secret(token_id, WallTime{current_time().wall_ms});
}

Bytes Admissions::answer(const Newcomer& newcomer, BytesView message) {
  if (const auto query = decode_preview_query(message)) {
    spdlog::info("a dry run from {} asks about {} paths", newcomer.address, query->paths.size());
    JoinReply reply;
    reply.refusal = name_objection(query->node, members_.all());
    if (!reply.refusal.empty()) return encode_join_reply(reply);
    return encode_preview_answer(
        preview_versions(driver_.index(), home_.folders.front().id, query->paths));
  }
  const AdmitContext context{home_.cluster, home_.identity.signing, members_.all(), *invites_,
                             WallTime{current_time().wall_ms}};
  Admission admission = admit(message, newcomer.key, newcomer.token_id, newcomer.address, context);
  if (admission.admitted) {
    admission.reply.owner = read_folder_owner(home_.folders.front().settings.path);
    driver_.replica().put_value(member_path(admission.admitted->node),
                                encode_member(*admission.admitted), current_time());
    driver_.post(Tick{});
    spdlog::info("{} joined from {}", admission.admitted->name, newcomer.address);
  } else {
    spdlog::warn("a join from {} was refused: {}", newcomer.address, admission.reply.refusal);
  }
  return encode_join_reply(admission.reply);
}

}  // namespace syncline
