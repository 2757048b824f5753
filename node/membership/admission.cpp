#include "node/membership/admission.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/address.h"
#include "protocol/control/text.h"
#include "protocol/limits.h"
#include "protocol/messages.h"

namespace syncline {
namespace {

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

// Returns the reason to refuse the request, or "".
std::string objection(const JoinRequest& request, const Key32& link_key, const AdmitContext& c) {
  const Member& m = request.member;
  if (!negotiate_version(request.oldest_version, request.version))
    return fmt::format(
        "the inviter speaks protocol version {}, the new node {}: update Syncline on the older one",
        kProtocolVersion, request.version);
  if (m.link_key != link_key || m.state != MemberState::joined || !verify(m, c.cluster.cluster))
    return "the new node's keys do not fit together";
  for (const Member& other : c.members) {
    if (other.node == m.node || other.link_key == m.link_key)
      return fmt::format("a member with these keys is known already: {}", other.name);
  }
  if (std::string taken = name_objection(m.name, c.members); !taken.empty()) return taken;
  const auto joined = std::ranges::count(c.members, MemberState::joined, &Member::state);
  if (static_cast<std::size_t>(joined) >= limits::members)
    return "the cluster is full; remove a member with: syncline cluster evict NODE";
  if (c.members.size() >= limits::known_members)
    return "the cluster cannot remember any more members; create a new cluster";
  return {};
}

Admission rejection(std::string reason) {
  Admission out;
  out.reply.refusal = std::move(reason);
  return out;
}

}  // namespace

std::string name_objection(const std::string& name, std::span<const Member> members) {
  for (const Member& other : members)
    if (other.state == MemberState::joined && other.name == name)
      return fmt::format(
          "a member named {0} is known already: choose another name with --name; or, if this "
          "server replaces it, run on a member: syncline cluster evict {0}",
          name);
  return {};
}

Admission admit(BytesView bytes, const Key32& link_key, const TokenId& token_id,
                const std::string& address, const AdmitContext& context) {
  const auto request = decode_join_request(bytes);
  if (!request) return rejection(request.error().message);
  if (std::string reason = objection(*request, link_key, context); !reason.empty())
    return rejection(std::move(reason));

  Member newcomer = request->member;
  sign_admission(newcomer, context.cluster.cluster, context.key);
  newcomer.addresses = reachable(newcomer.addresses, address);
  if (const Status good = check(newcomer); !good) return rejection(good.error().message);
  if (const Status used = context.invites.consume(token_id, context.now); !used)
    return rejection(used.error().message);

  Admission out;
  out.reply.cluster = context.cluster.cluster;
  out.reply.hash_key = context.cluster.hash_key;
  out.reply.psk = context.cluster.psk;
  out.reply.folders = context.cluster.folders;
  out.reply.you = newcomer;
  for (const Member& m : context.members)
    if (m.state == MemberState::joined && out.reply.members.size() < limits::join_members)
      out.reply.members.push_back(m);
  out.admitted = std::move(newcomer);
  return out;
}

// The token's key authenticates the inviter, so this mainly catches bugs.
Result<std::vector<Member>> accept_admission(const JoinReply& reply, const Token& token,
                                             const Member& self) {
  if (!reply.refusal.empty())
    return fail(Error::Code::refused, "the inviter refused: " + printable(reply.refusal));
  const auto bad = [](std::string_view what) {
    return fail(Error::Code::invalid, fmt::format("bad answer from the inviter: {}", what));
  };
  if (reply.cluster != token.cluster) return bad("it belongs to another cluster");
  if (reply.hash_key.is_zero() || reply.psk.is_zero()) return bad("no keys");
  if (reply.you.node != self.node || reply.you.link_key != self.link_key ||
      reply.you.name != self.name)
    return bad("it admitted a different node");
  if (!verify(reply.you, token.cluster)) return bad("this node's signature is invalid");
  for (const Member& m : reply.members)
    if (!verify(m, token.cluster)) return bad(fmt::format("{}'s signature is wrong", m.name));
  if (std::ranges::none_of(reply.members,
                           [&](const Member& m) { return m.link_key == token.inviter_key; }))
    return bad("it is not in its own list of members");
  if (reply.folders.empty()) return bad("no folder");
  for (const JoinFolder& f : reply.folders)
    if (f.id == kClusterFolder || !valid_folder_name(f.name)) return bad("invalid folder name");
  std::vector<Member> members = reply.members;
  members.push_back(reply.you);
  return members;
}

}  // namespace syncline
