#pragma once
#include <array>
#include <string>
#include <vector>

#include "protocol/error.h"
#include "protocol/folder_place.h"
#include "protocol/ids.h"
#include "protocol/negotiation.h"

// The values that describe a cluster. Each is the payload of a record in kClusterFolder, and
// spreads like any other change. MEMBERSHIP.md has the formats. All functions are thread-safe.
namespace syncline {

enum class MemberState : std::uint8_t { joined = 0, left = 1, evicted = 2 };

struct Member {
  NodeId node;                         // Ed25519 public key: the identity
  Key32 link_key;                      // of its links: `node` as an X25519 key
  Signature64 signature;               // by `node` over ("syncline member", cluster id, link_key)
  std::string name;                    // valid_node_name()
  std::vector<std::string> addresses;  // HOST:PORT each; if empty, the member must dial us
  NodeId admitted_by;                  // ClusterKey::admitter; zero for the founder
  MemberState state = MemberState::joined;
  std::string http;         // HOST:PORT of its HTTP server, possibly 0.0.0.0; empty if unknown
  Signature64 admission{};  // by `admitted_by`; zero for the founder
  Bytes extensions{};       // fields of later releases: stored and forwarded unchanged
  bool ephemeral = false;   // its disk ends with it; otherwise the member is persistent
  bool operator==(const Member&) const = default;
};

// Ends a membership permanently. Any member may write it. It is separate from the member's record,
// which the member might rewrite before it hears of its eviction.
struct Departure {
  NodeId node;
  MemberState state = MemberState::evicted;  // never joined
  NodeId by;                                 // who wrote it
  bool operator==(const Departure&) const = default;
};

// Who owns a folder's root directory on one member. By name, because numbers differ between
// machines.
struct FolderOwner {
  std::string user, group;  // at most limits::name_bytes each; empty: not known
  std::uint32_t mode = 0;   // permission bits
  bool operator==(const FolderOwner&) const = default;
};

// A folder that was added after the cluster was founded, or kFirstFolder once a member has removed
// it.
struct ClusterFolder {
  FolderId id = 0;
  std::string name;              // valid_folder_name()
  FolderOwner owner{};           // on the member that added the folder first
  std::uint32_t generation = 0;  // how many retired folders have had this name before
  bool operator==(const ClusterFolder&) const = default;
};

// Certifies that `actor` is a run of `node`.
struct Actor {
  ActorId actor;
  NodeId node;
  Signature64 signature;  // by `node` over ("syncline actor", cluster id, actor)
  std::string name{};     // the node's, or empty; it outlasts the node's member record
  bool operator==(const Actor&) const = default;
};

// Return the paths of the values in kClusterFolder, such as "members/<hex>" and "actors/<hex>".
std::string member_path(const NodeId& node);
std::string actor_path(const ActorId& actor);
std::string departure_path(const NodeId& node);  // "gone/<hex>"
std::string folder_path(FolderId folder);        // "folders/<hex>"

// Derives the id from the name, so that members that add the same name concurrently add the same
// folder. Each `generation` of a name has another id. Never returns kClusterFolder or kFirstFolder.
FolderId folder_id_of(std::string_view name, std::uint32_t generation = 0);
// True for one path component in UTF-8 without control characters.
bool valid_folder_name(std::string_view name);

// True for 1 to limits::node_name_bytes of A-Za-z0-9._- that begin with a letter or digit.
bool valid_node_name(std::string_view name);

void sign(Member& member, const ClusterId& cluster, const SigningKey& key);
void sign(Actor& actor, const ClusterId& cluster, const SigningKey& key);
// True if `signature` is valid for this cluster, and a member's link key its own. About 0.2 ms.
bool verify(const Member& member, const ClusterId& cluster);
bool verify(const Actor& actor, const ClusterId& cluster);
// Sets `admitted_by` and `admission` from admitter_of() a key's seed.
void sign_admission(Member& member, const ClusterId& cluster, const SigningKey& admitter);
bool verify_admission(const Member& member, const ClusterId& cluster);

// check() and the decoders fail with Error::invalid for a bad name, address, length or state. They
// verify no signatures. encode_member() requires that check() succeeds.
Status check(const Member& member);
Bytes encode_member(const Member& member);
Bytes encode_actor(const Actor& actor);
Bytes encode_departure(const Departure& departure);
Bytes encode_folder(const ClusterFolder& folder);
Result<Member> decode_member(BytesView bytes);
Result<Actor> decode_actor(BytesView bytes);
Result<Departure> decode_departure(BytesView bytes);
Result<ClusterFolder> decode_folder(BytesView bytes);

// The two messages of a join link, in `cluster join` and in a join request.
struct JoinRequest {
  std::uint32_t version = 0;  // the newest one that the new node speaks; always comes first
  Member member;              // signed by the new node; the inviter replaces wildcard addresses
  std::uint32_t oldest_version = kOldestProtocolVersion;
  bool operator==(const JoinRequest&) const = default;
};
struct JoinFolder {
  FolderId id = 1;
  std::string name;
  bool operator==(const JoinFolder&) const = default;
};
struct JoinReply {
  std::string refusal;  // the reason for a refusal; if set, only `is_busy` counts
  ClusterId cluster;
  Key32 hash_key;                   // for HashKey; secret
  Key32 psk;                        // of the links between members; secret
  Member you;                       // as admitted, with the addresses that the others will use
  std::vector<JoinFolder> folders;  // at most limits::folders
  std::vector<Member> members;      // the sender first; at most limits::join_members
  FolderOwner owner{};              // of the inviter's first folder
  bool is_busy = false;             // the refusal will pass
  std::vector<FolderPlace> more_folders{};  // those not in `folders`; see places_that_fit()
  bool operator==(const JoinReply&) const = default;
};
Bytes encode_join_request(const JoinRequest& request);
Bytes encode_join_reply(const JoinReply& reply);
// Fails with Error::invalid. An unreadable request of another version yields that version and an
// empty member, so that the refusal can name the version.
Result<JoinRequest> decode_join_request(BytesView bytes);
Result<JoinReply> decode_join_reply(BytesView bytes);

}  // namespace syncline
