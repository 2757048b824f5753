#pragma once
#include <string>

#include "protocol/token.h"

// The keys that admit members, and all that is derived from a seed. MEMBERSHIP.md, "Keys", has the
// formats. All functions are thread-safe.
namespace syncline {

// A key as the members know it: enough to check its holder, but not to use it.
struct ClusterKey {
  NodeId admitter;          // the Ed25519 public key that signs admissions
  Key32 secret;             // the pre-shared key of its join links
  WallTime expires{};       // 0: never
  std::uint32_t uses = 0;   // how many nodes it admits; 0: any number
  NodeId issuer{};          // of an invitation; zero for a permanent key
  Signature64 signature{};  // by `issuer`
  bool revoked = false;     // counts only in the home directory

  bool is_invitation() const { return expires.ms != 0; }
  TokenId id() const;  // the start of `admitter`; sent in clear
  bool operator==(const ClusterKey&) const = default;
};

// Returns a permanent key of a new cluster, from the system's random generator.
Token new_cluster_key(const std::string& folder_name);

// Returns the key with which the holder of `seed` signs its own admission.
SigningKey admitter_of(const Key32& seed);
// Returns what the members may know of `token`, without uses and issuer.
ClusterKey key_of(const Token& token);
// Returns the key that vouches for the node which `init` has made. It admits nobody else.
ClusterKey founder_key(const NodeId& founder, const SigningKey& key);

// Return the X25519 key pair with which every member of a cluster answers join links.
Key32 derive_join_secret(const Key32& cluster_psk);
Key32 derive_join_key(const Key32& cluster_psk);

// Sets `issuer` and `signature`.
void sign(ClusterKey& key, const ClusterId& cluster, const SigningKey& issuer);
// True if the key has no issuer, or its issuer's valid signature.
bool verify(const ClusterKey& key, const ClusterId& cluster);

std::string key_name(const NodeId& admitter);         // the id in hexadecimal, for people
std::string key_path(const NodeId& admitter);         // "keys/<hex>"
std::string revocation_path(const NodeId& admitter);  // "revoked/<hex>"

// The decoders fail with Error::invalid. They verify no signature.
Bytes encode_key(const ClusterKey& key);
Bytes encode_revocation(const NodeId& admitter);
Result<ClusterKey> decode_key(BytesView bytes);
Result<NodeId> decode_revocation(BytesView bytes);

}  // namespace syncline
