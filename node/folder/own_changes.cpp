#include "node/folder/own_changes.h"

#include <utility>

#include "protocol/check.h"

namespace syncline {

std::optional<Look> OwnChanges::end(const std::string& path) {
  const auto it = under_way_.find(path);
  CHECK(it != under_way_.end() && it->second.applies > 0, path);
  if (recent_.size() >= kRecentMax) recent_.clear();
  recent_.insert(path);
  if (--it->second.applies > 0) return std::nullopt;
  auto look = std::move(it->second.look);
  under_way_.erase(it);
  return look;
}

bool OwnChanges::puts_off(const Look& look) {
  const auto it = under_way_.find(look.path);
  if (it == under_way_.end()) return false;
  std::optional<Look>& kept = it->second.look;
  const bool force = look.force || (kept && kept->force),
             written = look.written || (kept && kept->written);
  const bool only_attributes = look.only_attributes && (!kept || kept->only_attributes);
  kept = look;
  kept->only_attributes = only_attributes;
  kept->force = force;
  kept->written = written;
  return true;
}

std::vector<std::string> OwnChanges::below(const std::string& directory) const {
  std::vector<std::string> out;
  for (const auto& [path, change] : under_way_)
    if (path.starts_with(directory + "/")) out.push_back(path);
  return out;
}

}  // namespace syncline
