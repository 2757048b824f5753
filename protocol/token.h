#pragma once
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/error.h"
#include "protocol/ids.h"
#include "protocol/text/text.h"

namespace syncline {

using TokenId = std::array<std::uint8_t, 8>;

// A key as its holder has it. An invitation is a key with an end and some addresses. A permanent
// key has the cluster's secrets instead, so that a server can start alone. See MEMBERSHIP.md,
// "Keys".
struct Token {
  struct Secrets {
    Key32 hash_key, psk;
    std::string folder;                 // the name of the first folder; valid_folder_name()
    FolderId folder_id = kFirstFolder;  // another one if the issuer has removed that folder
    bool operator==(const Secrets&) const = default;
  };
  ClusterId cluster;
  Key32 join_key;                        // derive_join_key() of the cluster
  Key32 seed;                            // never sent, and no member stores it
  WallTime expires{};                    // by the clock of the member that is asked; 0: never
  std::vector<std::string> addresses{};  // of an invitation: 1..limits::addresses HOST:PORT
  std::optional<Secrets> secrets{};      // of a permanent key

  bool is_invitation() const { return expires.ms != 0; }
  bool operator==(const Token&) const = default;
};

// Returns the text that people paste: "syncline-", then base64url with a checksum.
std::string token_text(const Token& token);
// Parses a token, ignoring surrounding blanks. Fails with Error::invalid. The message calls the
// text by `noun`, and never quotes it.
Result<Token> parse_token_as(std::string_view noun, std::string_view text);
inline Result<Token> parse_token(std::string_view text) { return parse_token_as("token", text); }

}  // namespace syncline
