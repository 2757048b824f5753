#include "tests/sim/protection.h"

#include <fmt/format.h>
#include <strings.h>

#include <algorithm>

namespace syncline::sim {

bool is_rule_name(std::string_view path) {
  const std::string name(path.substr(path.rfind('/') + 1));
  return name == ".htaccess" || strcasecmp(name.c_str(), "web.config") == 0;
}

static bool has_rule_in(const Tree& tree, const std::string& directory) {
  return std::ranges::any_of(tree, [&](const auto& entry) {
    return parent_path(entry.first) == directory && is_rule_name(entry.first);
  });
}

static bool is_closed_in(const Tree& tree, const std::string& directory) {
  return (tree.at(directory).mode & 0077) == 0;
}

void Protection::on_application(std::size_t node, const Tree& before, const Tree& after,
                                bool is_watched) {
  for (const auto& [path, shown] : after) {
    if (shown.state.type == FileType::directory) {
      if (!before.contains(path) && !made_.insert(path).second) made_anew_.insert(path);
      const bool is_opened = before.contains(path) && !eroding_.contains({node, path}) &&
                             ((has_rule_in(before, path) && !has_rule_in(after, path)) ||
                              (is_closed_in(before, path) && !is_closed_in(after, path)));
      if (is_opened || (!is_watched && made_anew_.contains(path) && !before.contains(path)))
        lift(path);
    } else if (!before.contains(path) && !is_rule_name(path)) {
      std::vector<Guard>& guards = guards_[path] = {};
      for (std::string above(parent_path(path)); !above.empty(); above = parent_path(above)) {
        if (has_rule_in(after, above)) guards.push_back({above, true});
        if (is_closed_in(after, above)) guards.push_back({above, false});
      }
    }
  }
}

std::string Protection::find_exposure(std::size_t node, const Tree& tree) {
  for (const auto& [path, guards] : guards_) {
    if (!tree.contains(path)) continue;
    for (const auto& [directory, is_rule] : guards) {
      if (lifted_.contains(directory) || eroding_.contains({node, directory})) continue;
      // An ignored file stays where it is, so the new directory is not a new one for it.
      if (made_anew_.contains(directory) && !(is_rule && path.ends_with(".log"))) continue;
      if (is_rule ? !has_rule_in(tree, directory) : !is_closed_in(tree, directory))
        return fmt::format("n{} shows {} without the {} of {}", node, path,
                           is_rule ? "access rule" : "mode", directory);
      ++checked_;
    }
  }
  return "";
}

}  // namespace syncline::sim
