// Datagrams: of strangers, and of authenticated peers.
#include <utility>

#include "node/link/enet_link.h"
#include "node/link/link_lane.h"
#include "protocol/crypto/handshake.h"
#include "tests/fuzz/targets.h"

namespace syncline::fuzz {
namespace {

const noise::DhKeys& responder_keys() {
  static const auto keys = noise::dh_keys({{8}});
  return keys;
}

HandshakeInitiator start_call(HandshakeKind kind) {
  static const auto own = noise::dh_keys({{16}}), ephemeral = noise::dh_keys({{24}});
  HandshakeInitiator::Options options;
  options.kind = kind;
  options.own = own;
  options.ephemeral = ephemeral;
  options.responder = responder_keys().public_key;
  options.index = 7;
  options.timestamp = 1;
  options.ciphers = available_ciphers();
  return HandshakeInitiator::start(options, std::nullopt).value();
}

// Returns the response, if the init is accepted. Anybody who knows the responder's public key can
// make the MACs, so they are made here.
std::optional<Bytes> answer_call(Bytes init) {
  init.resize(wire::init_mac1_at);
  append_macs(init, responder_keys().public_key, std::nullopt);
  auto opened = HandshakeResponder::open({responder_keys(), {}}, init);
  auto* responder = std::get_if<HandshakeResponder>(&opened);
  if (!responder || !responder->read_payload({})) return std::nullopt;
  const auto accepted = responder->accept(9, available_ciphers(), true, noise::dh_keys({{32}}));
  return accepted ? std::optional(accepted->response) : std::nullopt;
}

bool run_handshake(BytesView input) {
  if (!receiver_index(input)) return answer_call(Bytes(input)).has_value();
  return !std::holds_alternative<HandshakeInitiator::Ignored>(
      start_call(HandshakeKind::member).receive(input));
}

Seeds handshake_seeds() {
  const Bytes init = start_call(HandshakeKind::member).message();
  return {init, start_call(HandshakeKind::join).message(), answer_call(init).value(),
          refusal_reply(init, HandshakeRefusal::not_member)};
}

std::span<std::uint8_t> writable(Bytes& bytes) { return {raw(bytes), bytes.size()}; }

SecureChannel open_channel(Cipher cipher) {
  ChannelSecrets secrets;
  secrets.cipher = cipher;
  SecureChannel channel;
  channel.install(secrets, true, 0);
  return channel;
}

Bytes sealed(Cipher cipher, BytesView plain) {
  Bytes datagram = Bytes(kSealHeadBytes, '\0').append(plain).append(kSealTagBytes, '\0');
  open_channel(cipher).seal(writable(datagram), plain.size());
  return datagram;
}

// The input serves as a datagram, and as the payload of a real one.
bool run_channel(BytesView input) {
  bool opened = false;
  for (const Cipher cipher : {Cipher::chacha20_poly1305, Cipher::aes256_gcm}) {
    if ((available_ciphers() & static_cast<std::uint8_t>(cipher)) == 0) continue;
    Bytes out(input.size(), '\0');
    opened |= open_channel(cipher).open(input, writable(out), 0).has_value();
    SecureChannel receiver = open_channel(cipher);
    const Bytes datagram = sealed(cipher, input);
    require(receiver.open(datagram, writable(out), 0) && out == input, "a sealed datagram opens");
    require(!receiver.open(datagram, writable(out), 0), "a replay is refused");
  }
  return opened;
}

// One end of an ENet connection, with queues in place of a socket.
struct EnetEnd final : EnetWire {
  explicit EnetEnd(bool initiator) : link(EnetLink::create({initiator, 1200}, *this)) {}

  void enet_send(std::span<const BytesView> pieces) override {
    sent.emplace_back();
    for (const BytesView piece : pieces) sent.back() += piece;
  }
  std::size_t enet_receive(std::span<std::uint8_t> out) override {
    return std::exchange(arrived, {}).copy(reinterpret_cast<char*>(out.data()), out.size());
  }
  void receive(Bytes datagram) {
    arrived = std::move(datagram);
    const auto on_chunk = [this](std::size_t lane, BytesView chunk) {
      for (lanes.at(lane).feed(chunk); lanes[lane].next();) ++messages;
    };
    if (!closed) link->service(now, {[] {}, [this](std::uint32_t) { closed = true; }, on_chunk});
    now += std::chrono::milliseconds(1);
  }

  Bytes arrived;
  std::vector<Bytes> sent;
  std::array<LaneReceiver, kLanes> lanes;
  std::size_t messages = 0;
  bool closed = false;
  Clock::time_point now{std::chrono::hours(1)};
  std::unique_ptr<EnetLink> link;
};

bool run_enet(BytesView input) {
  EnetEnd end(false);
  for (Bytes& datagram : split_parts(input)) end.receive(std::move(datagram));
  end.now += std::chrono::minutes(1);
  end.receive({});
  return end.messages > 0;
}

// Records what a real caller sends: the connection, a short message and a fragmented one.
Seeds enet_seeds() {
  EnetEnd caller(true), responder(false);
  std::vector<Bytes> recorded;
  const auto exchange = [&] {
    for (int round = 0; round < 4; ++round) {
      caller.receive({});
      for (const Bytes& d : std::exchange(caller.sent, {}))
        responder.receive(recorded.emplace_back(d));
      for (const Bytes& d : std::exchange(responder.sent, {})) caller.receive(d);
    }
  };
  caller.link->set_window(1 << 20);
  exchange();
  LaneSender lane(1500);
  lane.push({Bytes("short")});
  lane.push({Bytes(2000, 'x')});
  while (lane.bytes() > 0) caller.link->enqueue(1, lane.pop());
  exchange();
  return {join_parts(recorded)};
}

}  // namespace

std::vector<Target> link_targets() {
  return {{"handshake", run_handshake, handshake_seeds},
          {"channel", run_channel, [] { return Seeds{sealed(Cipher::chacha20_poly1305, "data")}; }},
          {"enet", run_enet, enet_seeds}};
}

}  // namespace syncline::fuzz
