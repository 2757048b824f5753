#include "node/daemon/cluster/admissions.h"

#include <sodium.h>
#include <spdlog/spdlog.h>

#include "node/daemon/cluster/cluster_ignore_file.h"
#include "node/daemon/cluster/previews.h"
#include "node/home/folder_owner.h"
#include "protocol/text/plural.h"

namespace syncline {

static Key32 random_seed() {
  Key32 seed;
  randombytes_buf(seed.bytes.data(), seed.bytes.size());
  return seed;
}

AdmitContext Admissions::context() const {
  return members_.admit_context(home_.cluster, current_time());
}

// By then MemberDriver has also written HOME/keys, which outlasts a power loss.
void Admissions::answer_when_stored(ControlReply reply, ControlAnswer answer) {
  driver_.defer([this, reply = std::move(reply), answer = std::move(answer)] {
    if (const std::string& why = driver_.problem(); !why.empty())
      return answer(fail(Error::Code::full, why + "; try again when that is fixed"));
    answer(reply);
  });
}

void Admissions::invite(const InviteRequest& request, ControlAnswer answer) {
  std::vector<Member> others;  // those most likely to be there later come first
  for (const PeerView& peer : driver_.replica().peers())
    if (const Member* m = members_.find(peer.node); m && peer.linked) others.push_back(*m);
  std::ranges::stable_partition(others, [](const Member& m) { return !m.ephemeral; });
  const auto token = issue_invitation(random_seed(), request.ttl_ms, others, context());
  if (!token) return answer(std::unexpected(token.error()));
  ClusterKey key = key_of(*token);
  key.uses = request.uses;
  sign(key, home_.cluster.cluster, home_.identity.signing);
  members_.handle(IssueKey{key});
  answer_when_stored(InviteReply{token_text(*token), key.expires, key.uses, more_folders_()},
                     std::move(answer));
}

void Admissions::issue(ControlAnswer answer) {
  auto token = issue_key(random_seed(), context());
  if (!token) return answer(std::unexpected(token.error()));
  const HomeFolder folder = first_folder_();
  token->secrets->folder = folder.name;
  token->secrets->folder_id = folder.id;
  const ClusterKey key = key_of(*token);
  members_.handle(IssueKey{key});
  spdlog::info("key {} was issued by this server", key_name(key.admitter));
  answer_when_stored(KeyReply{key_name(key.admitter), token_text(*token)}, std::move(answer));
}

void Admissions::revoke(const KeyRevokeRequest& request, ControlAnswer answer) {
  if (members_.is_gone())
    return answer(fail(Error::Code::refused,
                       "this server is no longer in the cluster; run the command on another one"));
  const auto named = members_.keys().named(request.id);
  if (!named) return answer(std::unexpected(named.error()));
  KeysReply reply;
  for (const NodeId& admitter : *named) {
    ClusterKey key = *members_.keys().find(admitter);
    key.revoked = true;
    reply.keys.push_back(members_.describe(key, context().now));
    members_.handle(RevokeKey{admitter});
    spdlog::info("key {} was revoked by this server", key_name(admitter));
  }
  answer_when_stored(std::move(reply), std::move(answer));
}

std::optional<Key32> Admissions::token_secret(const TokenId& token_id) const {
  const ClusterKey* key = members_.keys().find(token_id);
  return key && !members_.is_gone() ? std::optional(key->secret) : std::nullopt;
}

bool Admissions::is_open(const TokenId& token_id) const {
  return key_objection(token_id, context()).empty();
}

// A new server need not have the contents yet, but it needs the whole log of one that has them.
static bool knows_all_files(const Replica& replica, FolderId folder) {
  if (replica.role().fully_synced) return !replica.awaits_scan(folder);
  return std::ranges::any_of(replica.peers(), [](const PeerView& peer) {
    return peer.linked && peer.role.is_source() && peer.ahead == 0;
  });
}

Bytes Admissions::answer_dry_run(const Caller& caller, const PreviewQuery& query) const {
  spdlog::info("a dry run from {} asks about {}", caller.address,
               counted(query.paths.size(), "path"));
  JoinReply reply;
  reply.refusal = key_objection(caller.token_id, context());
  if (reply.refusal.empty()) reply.refusal = name_objection(query.node, members_.all());
  if (reply.refusal.empty() && !knows_all_files(driver_.replica(), first_folder_().id)) {
    reply.refusal = unfinished_index_refusal(home_.config.name);
    reply.is_busy = true;
  }
  if (!reply.refusal.empty()) return encode_join_reply(reply);
  const auto key = query.wants_hashes ? std::optional(home_.cluster.hash_key) : std::nullopt;
  const FolderId folder = first_folder_().id;
  const IgnoreRules rules = stored_ignore_rules(driver_.index(), folder);
  return encode_preview_answer(preview_versions(driver_, folder, query.paths, rules, key));
}

Admissions::Answer Admissions::answer(const Caller& caller, BytesView message) {
  if (const auto query = decode_preview_query(message)) return {answer_dry_run(caller, *query)};
  Admission admission = admit(message, caller.key, caller.token_id, caller.address, context());
  const HomeFolder folder = first_folder_();
  if (!admission.reply.folders.empty()) admission.reply.folders = {{folder.id, folder.name}};
  if (const auto& member = admission.admitted) {
    admission.reply.owner = read_folder_owner(home_, folder);
    admission.reply.more_folders = places_that_fit(more_folders_());
    if (admission.requester.is_zero())
      members_.handle(Admitted{*member});
    else
      members_.handle(Introduced{*member});
    spdlog::info("{} joined from {}", member->name, caller.address);
  } else if (const std::string& why = admission.reply.refusal; !why.empty()) {
    const auto level =
        std::exchange(last_refusal_, why) == why ? spdlog::level::debug : spdlog::level::warn;
    spdlog::log(level, "a join from {} was refused: {}", caller.address, why);
  }
  return {encode_join_reply(admission.reply), admission.requester, admission.reads_proof};
}

}  // namespace syncline
