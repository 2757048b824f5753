#pragma once
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/control/text.h"
#include "protocol/error.h"
#include "protocol/ids.h"

namespace syncline {

using TokenId = std::array<std::uint8_t, 8>;

// A secret invitation. With it a new node finds the inviter, and each authenticates the other. See
// MEMBERSHIP.md, "Token".
struct Token {
  ClusterId cluster;
  Key32 inviter_key;                   // X25519
  TokenId id{};                        // sent in clear
  Key32 secret;                        // the PSK of the join link; never sent
  WallTime expires;                    // by the inviter's clock, which decides
  std::vector<std::string> addresses;  // of the inviter, HOST:PORT, 1..limits::addresses
  bool operator==(const Token&) const = default;
};

// Returns the text that `cluster invite` prints: "syncline-", then base64url with a checksum.
std::string token_text(const Token& token);
// Parses a token, ignoring surrounding blanks. Fails with Error::invalid. The message never quotes
// the token.
Result<Token> parse_token(std::string_view text);

}  // namespace syncline
