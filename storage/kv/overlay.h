#pragma once
#include "storage/kv/kv.h"

namespace syncline {

// Changes the existing item at `place`. Returns the iterator behind it.
inline KvOverlay::iterator change_at(KvOverlay& overlay, KvOverlay::iterator place,
                                     KvChange change) {
  const bool alone = place->second.alone;
  if (alone && !change) return overlay.erase(place);
  place->second = std::move(change);
  place->second.alone = alone;
  return ++place;
}

// Adds or changes an item. try_emplace() leaves `change` intact if the key exists.
inline void lay_over(KvOverlay& overlay, KvKey key, KvChange change) {
  const auto [place, is_new] = overlay.try_emplace(std::move(key), std::move(change));
  if (!is_new) change_at(overlay, place, std::move(change));
}

// Merges the ascending changes [it, end) over the ascending items of `base`. Base::peek() returns a
// pointer to a (key, value) pair, or null at the end. Base::next() advances.
template <class It, class Base>
KvItems merge_over(It it, It end, Base& base, std::size_t max_items) {
  KvItems out;
  while (out.size() < max_items) {
    const auto* below = base.peek();
    if (it == end && below == nullptr) break;
    const BytesView above = it == end ? BytesView{} : BytesView(it->first);
    if (it == end || (below != nullptr && below->first < above)) {
      out.emplace_back(below->first, below->second);
      base.next();
      continue;
    }
    if (below != nullptr && below->first == above) base.next();
    if (it->second) out.emplace_back(above, *it->second);
    ++it;
  }
  return out;
}

// Returns the end of the range below `last`. An empty `last` is no bound.
inline KvOverlay::const_iterator range_end(const KvOverlay& overlay, BytesView last) {
  return last.empty() ? overlay.end() : overlay.lower_bound(last);
}

}  // namespace syncline
