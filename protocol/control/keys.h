#pragma once
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/text/text.h"

// The requests of `syncline key`.
namespace syncline {

struct KeyStatus {
  std::string id;              // key_name()
  std::string kind;            // key, invitation
  std::string state;           // open, revoked, expired, used
  WallTime expires;            // 0 for a permanent key
  std::string issuer;          // of an invitation: a member's name
  std::uint64_t admitted = 0;  // current members
  bool operator==(const KeyStatus&) const = default;
};
struct KeysReply {
  std::vector<KeyStatus> keys;  // at most limits::listed_keys
  bool operator==(const KeysReply&) const = default;
};
// Lists all permanent keys, and the invitations that are open.
struct KeysRequest {
  using Reply = KeysReply;
  bool operator==(const KeysRequest&) const = default;
};
// Closes a key for good. Its members stay. Fails with Error::not_found for an unknown key.
struct KeyRevokeRequest {
  using Reply = KeysReply;  // the key that was revoked
  std::string id;           // whole, or an unambiguous start of at least 4 digits
  bool operator==(const KeyRevokeRequest&) const = default;
};

struct KeyReply {
  std::string id;
  std::string key;  // secret: never log it
  bool operator==(const KeyReply&) const = default;
};
// Makes a further permanent key. Fails with Error::full if limits::open_keys are open.
struct KeyIssueRequest {
  using Reply = KeyReply;
  bool operator==(const KeyIssueRequest&) const = default;
};

}  // namespace syncline
