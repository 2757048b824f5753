#pragma once
#include "storage/kv/kv.h"

namespace syncline {

// A change of a key that `overlay` has at `place`. Returns the place behind it.
inline KvOverlay::iterator change_at(KvOverlay& overlay, KvOverlay::iterator place,
                                     KvChange change) {
  const bool alone = place->second.alone;
  if (alone && !change) return overlay.erase(place);
  place->second = std::move(change);
  place->second.alone = alone;
  return ++place;
}

inline void lay_over(KvOverlay& overlay, KvKey key, KvChange change) {
  const auto [place, is_new] = overlay.try_emplace(std::move(key), std::move(change));
  if (!is_new) change_at(overlay, place, std::move(change));  // try_emplace() has not touched it
}

// Reads [it, end), ascending changes, over the ascending items of `base`: up to `max_items` of what
// is then visible. Base: peek() gives a pointer to a pair of (key, value), null at its end; next()
// goes on.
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

// Where a range ends in an overlay; `last` empty = at its end.
inline KvOverlay::const_iterator range_end(const KvOverlay& overlay, BytesView last) {
  return last.empty() ? overlay.end() : overlay.lower_bound(last);
}

}  // namespace syncline
