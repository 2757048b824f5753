#include "node/membership/admission.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/address.h"
#include "protocol/limits.h"
#include "protocol/messages.h"
#include "protocol/rule.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::size_t kOtherInviters = 3;  // in an invitation; each makes it longer to paste

// "::ffff:192.0.2.7" is how a socket for both families names an IPv4 peer; the others may have
// sockets for IPv4 only.
std::string plain_host(const std::string& host) {
  constexpr std::string_view mapped = "::ffff:";
  return host.starts_with(mapped) && host.find('.') != std::string::npos
             ? host.substr(mapped.size())
             : host;
}

// Returns the addresses that members should dial. A newcomer that listens on a wildcard does not
// know its own address.
std::vector<std::string> reachable(const std::vector<std::string>& claimed,
                                   const std::string& seen_at) {
  const auto seen = parse_address(seen_at);
  std::vector<std::string> out;
  for (const auto& text : claimed) {
    auto address = parse_address(text);
    if (!address) continue;
    if (address->is_wildcard()) {
      if (!seen) continue;
      address->host = plain_host(seen->host);
    }
    if (std::ranges::find(out, address->text()) == out.end()) out.push_back(address->text());
  }
  return out;
}

const Member* with_either_key(const Member& wanted, std::span<const Member> members) {
  const auto found = std::ranges::find_if(members, [&](const Member& m) {
    return m.node == wanted.node || m.link_key == wanted.link_key;
  });
  return found == members.end() ? nullptr : &*found;
}

// Returns why nobody may send this request, or "".
std::string request_objection(const JoinRequest& request, const Key32& link_key,
                              const AdmitContext& c) {
  const Member& m = request.member;
  if (std::string mismatch = version_mismatch(request.oldest_version, request.version,
                                              "the new server", "the inviting server");
      !mismatch.empty())
    return mismatch;
  if (m.link_key != link_key || m.state != MemberState::joined || !verify(m, c.cluster.cluster))
    return "the new server's keys do not match each other";
  if (c.members.front().state != MemberState::joined) return "it is no longer in the cluster";
  const Member* known = with_either_key(m, c.members);
  if (known && (known->node != m.node || known->link_key != m.link_key))
    return fmt::format("a server with these keys is known already: {}", known->name);
  if (known && known->state != MemberState::joined)
    return "this server has left or was evicted; to rejoin, stop Syncline, delete its state "
           "directory, and join again with an empty folder";
  return {};
}

constexpr const char* kStarting = "it has only just started, and asks the other servers first";

bool is_trusted(const Member& member, const AdmitContext& c) {
  return !c.trust || c.trust->accepts(credential_of(member));
}

// Returns why this stranger cannot become a member, or "".
std::string newcomer_objection(const Member& m, const TokenId& id, const AdmitContext& c) {
  if (std::string closed = key_objection(id, c); !closed.empty()) return closed;
  const ClusterKey& key = *c.keys.find(id);
  if (m.admitted_by != key.admitter || !verify_admission(m, c.cluster.cluster))
    return "the new server does not hold the key";
  if (!is_trusted(m, c)) return "this server has left or was evicted";
  // This node may have missed the key's revocation while it was down. Refusing costs little,
  // because a node with a permanent key asks again a second later.
  if (!key.is_invitation() && c.is_starting) return kStarting;
  if (RULE(filling_node_admits_by_own_key,
           !key.is_invitation() && c.only_key && *c.only_key != key.admitter))
    return "it is not fully synced yet, and has another key";
  // A node with a permanent key runs already, and nobody is there to choose another name.
  if (key.is_invitation() && !m.ephemeral)
    if (std::string taken = name_objection(m.name, c.members); !taken.empty()) return taken;
  const auto joined = std::ranges::count(c.members, MemberState::joined, &Member::state);
  if (static_cast<std::size_t>(joined) >= limits::members)
    return "the cluster is full; remove a server with: syncline cluster evict NODE";
  if (c.members.size() >= limits::known_members)
    return "the cluster cannot remember any more servers; create a new cluster";
  return {};
}

JoinReply welcome(const Member& caller, const AdmitContext& c) {
  JoinReply reply;
  reply.cluster = c.cluster.cluster;
  reply.folders = c.cluster.folders;
  reply.hash_key = c.cluster.hash_key;
  reply.psk = c.cluster.psk;
  reply.you = caller;
  for (const Member& m : c.members)
    if (m.state == MemberState::joined && reply.members.size() < limits::join_members)
      reply.members.push_back(m);
  return reply;
}

std::unexpected<Error> bad_answer(std::string_view what) {
  return fail(Error::Code::invalid, fmt::format("bad answer from the inviting server: {}", what));
}

Result<Token> new_token(const Key32& seed, const AdmitContext& c) {
  if (c.members.front().state != MemberState::joined)
    return fail(Error::Code::refused, "this server is no longer in the cluster: ask another one");
  if (const std::size_t open = c.keys.open_keys(c.members, c.now).size(); open >= limits::open_keys)
    return fail(Error::Code::full,
                fmt::format("{} keys and invitations are open; see: syncline key list", open));
  return Token{c.cluster.cluster, derive_join_key(c.cluster.psk), seed};
}

Admission rejection(std::string reason) {
  Admission out;
  out.reply.refusal = std::move(reason);
  return out;
}

}  // namespace

std::string name_objection(const std::string& name, std::span<const Member> members) {
  for (const Member& other : members)
    if (other.state == MemberState::joined && !other.ephemeral && other.name == name)
      return fmt::format(
          "a server named {0} already exists; choose another name with --name, or, if this server "
          "replaces it, run on another server: syncline cluster evict {0}",
          name);
  return {};
}

Result<Token> issue_key(const Key32& seed, const AdmitContext& context) {
  const ClusterSecrets& cluster = context.cluster;
  auto token = new_token(seed, context);
  if (token) token->secrets = {cluster.hash_key, cluster.psk, cluster.folders.front().name};
  return token;
}

Result<Token> issue_invitation(const Key32& seed, std::uint64_t ttl_ms,
                               std::span<const Member> others, const AdmitContext& context) {
  auto token = new_token(seed, context);
  if (!token) return token;
  token->expires.ms = context.now.ms + ttl_ms;
  std::vector<std::string>& addresses = token->addresses = context.members.front().addresses;
  addresses.resize(std::min(addresses.size(), limits::addresses - kOtherInviters));
  for (const Member& other : others.first(std::min(others.size(), kOtherInviters)))
    if (!other.addresses.empty()) addresses.push_back(other.addresses.front());
  if (addresses.empty()) return fail(Error::Code::refused, "no server has an address");
  return token;
}

std::string key_objection(const TokenId& id, const AdmitContext& context) {
  constexpr const char* kInvite = "get a new one on a server of the cluster with: syncline invite";
  const ClusterKey* key = context.keys.find(id);
  if (!key) return "the key or token is unknown";
  if (context.trust && context.trust->ruling().lacks(mark_of_key(key->admitter)))
    return fmt::format(
        "no server of the cluster recognizes the key {}; get a new one with: syncline key issue",
        key_name(key->admitter));
  switch (state_of(*key, context.members, context.now)) {
    case KeyState::open:
      break;
    case KeyState::expired:
      return fmt::format("the token has expired; {}", kInvite);
    case KeyState::used:
      return fmt::format("the token is used up; {}", kInvite);
    case KeyState::revoked:
      if (key->is_invitation()) return fmt::format("the token was revoked or used up; {}", kInvite);
      return fmt::format("the key {} was revoked; get a new one with: syncline key issue",
                         key_name(key->admitter));
  }
  return {};
}

Admission admit(BytesView bytes, const Key32& link_key, const TokenId& token_id,
                const std::string& address, const AdmitContext& context) {
  const auto request = decode_join_request(bytes);
  if (!request) return rejection(request.error().message);
  if (std::string reason = request_objection(*request, link_key, context); !reason.empty())
    return rejection(std::move(reason));
  Member caller = request->member;
  const bool runs = context.keys.find(token_id) && !context.keys.find(token_id)->is_invitation();
  if (const Member* known = with_either_key(caller, context.members))
    return {welcome(*known, context), std::nullopt, known->node, runs};

  // A refused caller gets the Proof, too. If its key was revoked, it learns that from the Proof,
  // and does not go on to a member that has missed the revocation.
  if (std::string reason = newcomer_objection(caller, token_id, context); !reason.empty())
    return {rejection(std::move(reason)).reply, std::nullopt, {}, runs};
  caller.addresses = reachable(caller.addresses, address);
  if (const Status good = check(caller); !good) return rejection(good.error().message);
  return {welcome(caller, context), caller, runs ? caller.node : NodeId{}, runs};
}

Member with_admission(Member self, const Token& token) {
  sign_admission(self, token.cluster, admitter_of(token.seed));
  return self;
}

// The token's secret authenticates the member, so this mainly catches bugs.
Result<std::vector<Member>> accept_admission(const JoinReply& reply, const Token& token,
                                             const Member& self) {
  if (!reply.refusal.empty())
    return fail(Error::Code::refused, "the inviting server refused: " + printable(reply.refusal));
  if (reply.cluster != token.cluster) return bad_answer("it belongs to another cluster");
  if (reply.hash_key.is_zero() || derive_join_key(reply.psk) != token.join_key)
    return bad_answer("no keys");
  if (reply.you.node != self.node || reply.you.link_key != self.link_key ||
      reply.you.name != self.name)
    return bad_answer("it admitted a different server");
  if (!verify(reply.you, token.cluster)) return bad_answer("this server's signature is invalid");
  for (const Member& m : reply.members)
    if (!verify(m, token.cluster))
      return bad_answer(fmt::format("{}'s signature is wrong", m.name));
  if (reply.members.empty()) return bad_answer("it is not in its own list of servers");
  if (reply.folders.empty()) return bad_answer("no folder");
  for (const JoinFolder& f : reply.folders)
    if (f.id == kClusterFolder || !valid_folder_name(f.name))
      return bad_answer("invalid folder name");
  std::vector<Member> members = reply.members;
  members.push_back(reply.you);
  return members;
}

std::optional<JoinAttempt> make_join_attempt(const std::optional<Token>& held,
                                             const AdmitContext& context) {
  const Member& self = context.members.front();
  const ClusterKey* key = context.keys.find(held ? key_of(*held).admitter : voucher_of(self));
  if (!key) return std::nullopt;
  return JoinAttempt{
      key->id(), key->secret,
      encode_join_request({kProtocolVersion, held ? with_admission(self, *held) : self})};
}

bool trusts_answerer(const JoinAttempt& attempt, const AdmitContext& context) {
  const ClusterKey* key = context.keys.find(attempt.id);
  return key && !(context.trust && context.trust->ruling().has_ended(mark_of_key(key->admitter)));
}

Result<Member> accept_join_reply(const JoinReply& reply, const JoinAttempt& attempt,
                                 const AdmitContext& context) {
  if (!reply.refusal.empty()) return fail(Error::Code::refused, printable(reply.refusal));
  if (reply.members.empty() || reply.members.front().state != MemberState::joined ||
      !verify(reply.members.front(), context.cluster.cluster) ||
      !verify(credential_of(reply.members.front()), context.cluster.cluster))
    return fail(Error::Code::invalid, "its answer names no server of this cluster");
  const Member& inviter = reply.members.front();
  if (const Member* known = with_either_key(inviter, context.members)) {
    if (known->node == inviter.node && known->state == MemberState::joined) return *known;
    return fail(Error::Code::refused, known->name + " is no longer in the cluster");
  }
  if (const std::string closed = key_objection(attempt.id, context); !closed.empty())
    return fail(Error::Code::refused,
                fmt::format("{} is not in the cluster, and {}", inviter.name, closed));
  if (!is_trusted(inviter, context))
    return fail(Error::Code::refused,
                inviter.name + " is not in the cluster: its key is not valid");
  if (context.is_starting)
    return fail(Error::Code::busy,
                "this server has only just started, and asks the known ones first");
  return inviter;
}

}  // namespace syncline
