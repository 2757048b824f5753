#pragma once
#include <optional>
#include <string>
#include <vector>

#include "protocol/token.h"

namespace syncline {

// The valid tokens that this node has issued, stored with their secrets in HOME/invites. Every
// change is durable before the call returns, so a used token stays used after a crash. Not
// thread-safe.
class Invites {
 public:
  struct Invite {
    TokenId id{};
    Key32 secret;
    std::uint32_t uses = 0;  // remaining
    WallTime expires;
  };

  // Reads the file. A missing file counts as empty. An unreadable or malformed file is an error.
  static Result<Invites> load(const std::string& file);

  // Creates a random token within the bounds of InviteRequest. Fails with Error::full if
  // limits::invites tokens are outstanding.
  Result<Invite> create(std::uint32_t uses, std::uint64_t ttl_ms, WallTime now);
  // Returns the secret for the handshake, or nullopt if the token is unknown, used up or expired.
  std::optional<Key32> secret(const TokenId& id, WallTime now) const;
  // Counts one use. Fails with Error::refused if the token is unknown, used up or expired.
  Status consume(const TokenId& id, WallTime now);

  std::size_t outstanding(WallTime now) const;

 private:
  explicit Invites(std::string file) : file_(std::move(file)) {}
  // Writes `next` to disk, then makes it the current list.
  Status save(std::vector<Invite> next);

  std::string file_;
  std::vector<Invite> list_;
};

}  // namespace syncline
