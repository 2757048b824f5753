#include "protocol/version_vector.h"

#include <algorithm>

namespace syncline {
namespace {

using VectorEntries = std::vector<VersionVector::Entry>;

// Ids are hashes, so the first bytes decide. Calls of memcmp took 40 % of a join's time.
bool precedes(const VersionVector::Entry& entry, const ActorId& actor) {
  const std::uint8_t *a = entry.actor.bytes.data(), *b = actor.bytes.data();
  for (std::size_t i = 0; i < ActorId::size; ++i) {
    if (a[i] != b[i]) return a[i] < b[i];
  }
  return false;
}

// Looks up ascending actors in a vector. A lookup costs the logarithm of the distance from the
// last.
class VectorWalk {
 public:
  explicit VectorWalk(const VectorEntries& entries) : entries_(entries) {}

  std::uint64_t seq_of(const ActorId& actor) {
    std::size_t end = at_;
    for (std::size_t step = 1; end < entries_.size() && precedes(entries_[end], actor); step *= 2) {
      at_ = end + 1;
      end += step;
    }
    const auto* first = entries_.data();
    at_ = static_cast<std::size_t>(
        std::lower_bound(first + at_, first + std::min(end, entries_.size()), actor, precedes) -
        first);
    return at_ < entries_.size() && entries_[at_].actor == actor ? entries_[at_].seq : 0;
  }
  // Returns the index of the actor that was found last.
  std::size_t position() const { return at_; }

 private:
  const VectorEntries& entries_;
  std::size_t at_ = 0;
};

}  // namespace

std::uint64_t VersionVector::get(const ActorId& actor) const {
  const auto it = std::lower_bound(entries_.begin(), entries_.end(), actor, precedes);
  return it != entries_.end() && it->actor == actor ? it->seq : 0;
}

void VersionVector::raise(const ActorId& actor, std::uint64_t seq) {
  if (seq == 0) return;
  if (entries_.empty() || precedes(entries_.back(), actor)) return entries_.push_back({actor, seq});
  const auto it = std::lower_bound(entries_.begin(), entries_.end(), actor, precedes);
  if (it->actor == actor) {
    it->seq = std::max(it->seq, seq);
  } else {
    entries_.insert(it, {actor, seq});
  }
}

void VersionVector::merge(const VersionVector& other) {
  VectorEntries added;
  VectorWalk own(entries_);
  for (const Entry& e : other.entries_) {
    if (const std::uint64_t seq = own.seq_of(e.actor); seq == 0)
      added.push_back(e);
    else if (seq < e.seq)
      entries_[own.position()].seq = e.seq;
  }
  // Fills the vector from its end, so that each entry moves once.
  auto unmoved = std::ssize(entries_);
  entries_.resize(entries_.size() + added.size());
  auto filled = entries_.end();
  for (; !added.empty(); added.pop_back()) {
    const auto end = entries_.begin() + unmoved;
    const auto place = std::lower_bound(entries_.begin(), end, added.back().actor, precedes);
    filled = std::move_backward(place, end, filled);
    *--filled = added.back();
    unmoved = place - entries_.begin();
  }
}

bool VersionVector::covers(const VersionVector& other) const {
  return other.beyond(*this, 1).empty();
}

VersionVector VersionVector::beyond(const VersionVector& other, std::size_t limit) const {
  VersionVector out;
  VectorWalk others(other.entries_);
  for (auto e = entries_.begin(); e != entries_.end() && out.size() < limit; ++e) {
    if (others.seq_of(e->actor) < e->seq) out.entries_.push_back(*e);
  }
  return out;
}

VersionVector VersionVector::within(const VersionVector& other) const {
  VersionVector out;
  VectorWalk others(other.entries_);
  for (const Entry& e : entries_) out.raise(e.actor, std::min(e.seq, others.seq_of(e.actor)));
  return out;
}

}  // namespace syncline
