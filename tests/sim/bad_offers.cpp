#include "tests/sim/bad_offers.h"

#include "protocol/limits.h"

namespace syncline::sim {

bool BadOffers::intercept(std::size_t node, std::size_t peer, const Message& message) {
  if (world_.conditions.bad_offers == 0) return false;
  if (const auto* have = std::get_if<Have>(&message)) {
    offered_.emplace(node, peer, have->hash);
    return spoil_offer(node, peer, *have);
  }
  if (const auto* want = std::get_if<Want>(&message)) {
    for (const Want::Item& item : want->items) {
      if (offered_.contains({peer, node, item.hash})) asked_.emplace(peer, node, item.id);
    }
  }
  const auto* piece = std::get_if<Piece>(&message);
  if (piece == nullptr || asked_.erase({node, peer, piece->id}) == 0 || piece->bytes.empty())
    return false;
  ++world_.stats.shared_pieces;
  return spoil_piece(node, peer, *piece);
}

bool BadOffers::spoil_offer(std::size_t node, std::size_t peer, Have have) {
  enum Fate : std::uint8_t { lost, late, repeated, invented, kFates };
  const std::uint64_t fate = random_.below(2 * kFates);
  if (fate >= kFates) return false;
  ++world_.stats.bad_offers;
  if (fate == lost) return true;
  // These pieces may be missing at the sender, or lie beyond the end of the file.
  for (int n = 0; fate == invented && n < 4; ++n)
    have.offsets.push_back(random_.below(20) * limits::range_bytes);
  const std::uint64_t delay_us = fate == invented ? 0 : random_.below(1u << random_.below(23));
  world_.queue.after(delay_us, [this, node, peer, have] { deliver_(node, peer, have); });
  return fate != repeated;
}

bool BadOffers::spoil_piece(std::size_t node, std::size_t peer, Piece piece) {
  if (!random_.chance(100)) return false;
  ++world_.stats.bad_pieces;
  if (random_.chance(500)) return true;
  Bytes bytes(piece.bytes);
  bytes[random_.below(bytes.size())] ^= 1;
  piece.bytes = SharedBytes(std::move(bytes));
  deliver_(node, peer, piece);
  return true;
}

}  // namespace syncline::sim
