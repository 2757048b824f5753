#include "node/daemon/admissions.h"

#include <sodium.h>
#include <spdlog/spdlog.h>

#include "node/daemon/previews.h"
#include "node/home/folder_owner.h"
#include "node/home/invites_file.h"

namespace syncline {

Status Admissions::load() {
  return load_invites(home_.path).map([this](Invites i) { invites_ = std::move(i); });
}

Status Admissions::keep(Invites changed) {
  return save_invites(home_.path, changed).map([&] { invites_ = std::move(changed); });
}

Result<ControlReply> Admissions::invite(const InviteRequest& request) {
  if (members_.is_gone())
    return fail(Error::Code::refused, "this node is not a member any more: invite on one that is");
  const Member* self = members_.find(home_.identity.node);
  Token token{home_.cluster.cluster,
              home_.identity.link.public_key,
              {},
              {},
              {},
              self && !self->addresses.empty() ? self->addresses : own_addresses(home_.config)};
  randombytes_buf(token.id.data(), token.id.size());
  randombytes_buf(token.secret.bytes.data(), token.secret.bytes.size());
  Invites invites = invites_;
  const auto reply = invites.issue(std::move(token), request, WallTime{current_time().wall_ms});
  if (!reply) return tl::unexpected(reply.error());
  if (const Status kept = keep(std::move(invites)); !kept) return tl::unexpected(kept.error());
  return *reply;
}

std::optional<Key32> Admissions::token_secret(const TokenId& token_id) {
  return invites_.secret(token_id, WallTime{current_time().wall_ms});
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
  Invites invites = invites_;
  const AdmitContext context{home_.cluster, home_.identity.signing, members_.all(), invites,
                             WallTime{current_time().wall_ms}};
  Admission admission = admit(message, newcomer.key, newcomer.token_id, newcomer.address, context);
  if (const Status kept = admission.admitted ? keep(std::move(invites)) : Status(); !kept) {
    admission = {};
    admission.reply.refusal = kept.error().message;
  }
  if (admission.admitted) {
    admission.reply.owner = read_folder_owner(home_.folders.front().settings.path);
    members_.handle(Admitted{*admission.admitted});
    spdlog::info("{} joined from {}", admission.admitted->name, newcomer.address);
  } else {
    spdlog::warn("a join from {} was refused: {}", newcomer.address, admission.reply.refusal);
  }
  return encode_join_reply(admission.reply);
}

}  // namespace syncline
