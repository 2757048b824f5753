#pragma once
#include <functional>
#include <set>
#include <tuple>

#include "protocol/messages.h"
#include "tests/sim/random.h"
#include "tests/sim/world.h"

namespace syncline::sim {

// Makes the receivers of a file unreliable for each other, if Conditions::bad_offers is set. Their
// offers are lost, late, repeated or false, and the pieces that they pass on are lost or wrong.
// Offers are only hints, so all checkers must hold nevertheless.
class BadOffers {
 public:
  using Deliver = std::function<void(std::size_t node, std::size_t peer, const Message& message)>;
  BadOffers(World& world, Deliver deliver)
      : world_(world), deliver_(std::move(deliver)), random_(world.schedule.seed, 90) {}

  // Sees each message that `node` gets from `peer`. Returns true if the caller must not deliver it.
  bool intercept(std::size_t node, std::size_t peer, const Message& message);

 private:
  bool spoil_offer(std::size_t node, std::size_t peer, Have have);
  bool spoil_piece(std::size_t node, std::size_t peer, Piece piece);

  World& world_;
  Deliver deliver_;
  Random random_;
  // The first two numbers are the receiver and its partner.
  std::set<std::tuple<std::size_t, std::size_t, Hash128>> offered_;
  std::set<std::tuple<std::size_t, std::size_t, std::uint64_t>> asked_;  // with the Want's id
};

}  // namespace syncline::sim
