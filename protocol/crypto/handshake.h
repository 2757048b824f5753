#pragma once
#include <memory>
#include <variant>

#include "protocol/crypto/handshake_cookie.h"
#include "protocol/crypto/handshake_noise.h"
#include "protocol/crypto/secure_channel.h"
#include "protocol/error.h"

// Key agreement for a link: Noise IKpsk2 between members, IKpsk1 with a token (LINKS.md,
// "Handshake"). Does no IO. The caller supplies time and randomness, and decides whom to accept.
// sodium_init() must have succeeded.
namespace syncline {

enum class HandshakeKind : std::uint8_t { member, join };
using TokenId = std::array<std::uint8_t, wire::token_id_bytes>;

// Why a responder refuses an init. Only callers who know its public key get a refusal.
enum class HandshakeRefusal : std::uint8_t {
  version = 1,      // speaks another version
  cannot_read = 2,  // made for another cluster
  not_member = 3,   // the caller's key is not on the member list
  token = 4,        // unknown, or the secret is wrong
  stale = 5,        // not newer than an init already seen
  second = 6,       // somebody else with the caller's key is linked already
};
// Returns the 24-byte refusal datagram. `init` must have at least wire::init_bytes.
Bytes refusal_reply(BytesView init, HandshakeRefusal why);

// The result of a handshake. `fresh` is true for a new link, and false for new keys of an existing
// one. `session` identifies a new link; it is equal on both sides and never 0.
struct HandshakeDone {
  ChannelSecrets secrets;
  std::uint64_t session = 0;
  bool fresh = true;
};

// The initiator's side of one handshake. Send its init once, and use a new object for a retry.
class HandshakeInitiator {
 public:
  struct Options {
    HandshakeKind kind = HandshakeKind::member;
    noise::DhKeys own;
    Key32 responder;
    ClusterId cluster;            // member only
    Key32 psk;                    // the cluster's, or the token's secret
    TokenId token_id{};           // join only
    std::uint32_t index = 0;      // the answer will carry it; random, unused
    std::uint64_t timestamp = 0;  // nanoseconds since 1970; must rise with each init to a peer
    std::uint64_t session = 0;    // the link to get new keys for; 0: a new link
    std::uint8_t ciphers = 0;     // bits of Cipher
    noise::DhKeys ephemeral;      // random, used once
  };
  // Builds the init. Fails if the responder's key is not a usable X25519 key.
  static Result<HandshakeInitiator> start(const Options& options, const std::optional<Mac>& cookie);

  const Bytes& message() const { return init_; }

  struct Ignored {};  // not for us, or forged; keep waiting
  struct Refused {
    std::string reason;
    std::optional<HandshakeRefusal> code{};  // nullopt: the response was not authentic
    bool is_proven = false;  // by the responder's key; otherwise anybody could have sent it
  };  // keep waiting
  // A Mac is the cookie for the next attempt.
  using Outcome = std::variant<Ignored, HandshakeDone, Refused, Mac>;
  // Handles a response, cookie or refusal that carries our index.
  Outcome receive(BytesView datagram);

 private:
  HandshakeInitiator(const Options& options, noise::Initiator state)
      : options_(options), state_(std::move(state)) {}
  Outcome receive_response(BytesView datagram);

  Options options_;
  noise::Initiator state_;
  Bytes init_;
};

// The responder's side of one handshake. Order of calls: open, (decide), read_payload, (decide),
// accept.
class HandshakeResponder {
 public:
  struct Options {
    noise::DhKeys own;
    ClusterId cluster;
  };
  // Opens an init that has passed Mac1Check. Costs about 0.1 ms, so limit the rate first.
  static std::variant<HandshakeResponder, HandshakeRefusal> open(const Options& options,
                                                                 BytesView init);

  HandshakeKind kind() const { return kind_; }
  const Key32& caller() const { return caller_; }  // authentic once read_payload() has succeeded
  const TokenId& token_id() const { return token_id_; }

  // Authenticates the init with the cluster's key or the token's secret. False if that fails.
  bool read_payload(const Key32& psk);
  std::uint64_t timestamp() const { return timestamp_; }
  std::uint64_t session() const { return session_; }

  // Returns a refusal that only this responder can make. Call it after read_payload().
  Bytes proven_refusal(HandshakeRefusal why) const;

  struct Accepted {
    Bytes response;
    HandshakeDone done;
  };
  // Builds the response. `fresh` starts a new link instead of rekeying session(). Returns nullopt
  // if there is no common cipher or a key is unusable.
  std::optional<Accepted> accept(std::uint32_t own_index, std::uint8_t own_ciphers, bool fresh,
                                 const noise::DhKeys& ephemeral);

 private:
  HandshakeResponder(HandshakeKind kind, BytesView init, noise::Responder state);

  HandshakeKind kind_;
  Bytes init_;
  noise::Responder state_;
  Key32 caller_;
  TokenId token_id_{};
  std::uint64_t timestamp_ = 0, session_ = 0;
  std::uint8_t ciphers_ = 0;
};

// Returns the receiver's index in a response, cookie, refusal or data datagram; else nullopt.
std::optional<std::uint32_t> receiver_index(BytesView datagram);

}  // namespace syncline
