#include "node/replica/observer/directory_moves.h"

#include <algorithm>

#include "protocol/subtree.h"

namespace syncline::core {

constexpr std::size_t kMaxDirectoryMoves = 256;

std::vector<DirectoryMoves::Move> DirectoryMoves::add(const std::string& from,
                                                      const std::string& to) {
  std::vector<Move> added;
  for (Move& move : moves_) {
    if (is_at_or_below(move.to, from))  // an earlier move is carried along
      move.to = to + move.to.substr(from.size());
    else if (is_below(from, move.to))  // a part of an earlier move goes on
      added.push_back({move.from + from.substr(move.to.size()), to});
  }
  added.push_back({from, to});
  moves_.insert(moves_.end(), added.begin(), added.end());
  std::erase_if(moves_, [](const Move& move) { return move.from == move.to; });
  while (moves_.size() > kMaxDirectoryMoves) moves_.pop_front();

  std::vector<Move> arrived;
  for (const Move& move : moves_) {
    if (is_at_or_below(move.to, to)) arrived.push_back(move);
  }
  std::ranges::stable_sort(arrived, {}, [](const Move& move) { return move.to.size(); });
  return arrived;
}

void DirectoryMoves::forget(const std::function<bool(const std::string& from)>& is_published) {
  std::erase_if(moves_, [&](const Move& move) { return is_published(move.from); });
}

bool DirectoryMoves::has_moved_from(const std::string& directory) const {
  return std::ranges::any_of(
      moves_, [&](const Move& move) { return is_at_or_below(move.from, directory); });
}

std::vector<std::string> DirectoryMoves::old_names(const std::string& path) const {
  std::vector<std::string> names;
  for (const Move& move : moves_) {
    if (is_at_or_below(path, move.to)) names.push_back(move.from + path.substr(move.to.size()));
  }
  return names;
}

}  // namespace syncline::core
