#include "node/replica/contents/offers.h"

#include "protocol/limits.h"

namespace syncline::core {

void Offers::add(const NodeId& partner, const Have& have) {
  if (count_ + have.offsets.size() > limits::offered_pieces) *this = {};
  for (const std::uint64_t offset : have.offsets)
    count_ += pieces_[have.hash].insert_or_assign(offset, partner).second;
}

const Offers::Pieces& Offers::of(const Hash128& content) const {
  static const Pieces none;
  const auto found = pieces_.find(content);
  return found == pieces_.end() ? none : found->second;
}

void Offers::erase(const Hash128& content, std::uint64_t offset) {
  const auto found = pieces_.find(content);
  if (found == pieces_.end()) return;
  count_ -= found->second.erase(offset);
  if (found->second.empty()) pieces_.erase(found);
}

void Offers::erase(const Hash128& content) {
  if (const auto erased = pieces_.extract(content)) count_ -= erased.mapped().size();
}

void Offers::erase_all_of(const NodeId& peer) {
  for (auto& [content, pieces] : pieces_)
    count_ -= std::erase_if(pieces, [&](const auto& piece) { return piece.second == peer; });
  std::erase_if(pieces_, [](const auto& content) { return content.second.empty(); });
}

void Offers::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Offers");
  std::size_t count = 0;
  for (const auto& [content, pieces] : pieces_) {
    expect(!pieces.empty(), "only contents with offers are listed");
    count += pieces.size();
  }
  expect(count == count_ && count <= limits::offered_pieces,
         "count_ counts the offers, and is within their limit");
}

}  // namespace syncline::core
